using System.Buffers;
using System.Net.Http.Headers;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Snappy;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Protocols.Gossipsub;

namespace OpSync.Bench.Processes;

/// <summary>
/// A second baseline with only the work that any driver must add to <see cref="PlainRun"/>: it receives each block by gossip,
/// verifies and serializes it, and checks the client's response. It has no store, no polls and no state per client.
/// </summary>
internal sealed class VerifyingRun(ChainSpec chain, BlockSigners signers, HttpClient client)
{
    private readonly Lock _lock = new();
    private readonly GossipedBlockReader _reader = new(chain);
    private readonly ArrayBufferWriter<byte> _call = new();
    private readonly byte[] _message = new byte[1 << 20];
    private readonly Dictionary<string, PayloadVersion> _topics =
        BlockTopic.Versions.ToDictionary(v => BlockTopic.Name(chain.ChainId, v));

    private Uri[] _urls = [];
    private Task[] _pending = [];

    public static async Task<int> RunAsync(Load load)
    {
        SampleChain sample = load.Chain(0);
        using SampleSequencer sequencer = Load.Sequencer(sample);
        using HttpClient http = new();
        VerifyingRun run = new(sample.Spec, new BlockSigners(sequencer.Address), http);
        await using MeshPeer peer = new(sample.Spec, run._topics.Keys) { Received = run.OnMessage };
        Console.WriteLine(await peer.ListenAsync());
        Console.WriteLine(MeasuredProcess.Ready);
        run.SetClients(Console.ReadLine()!.Split(' '));
        Console.WriteLine(MeasuredProcess.Ready);
        while (Console.ReadLine() is { } line)
        {
            if (line == MeasuredProcess.Stop) Console.WriteLine(MeasuredProcess.Ready);
        }

        return 0;
    }

    private void SetClients(string[] urls)
    {
        lock (_lock)
        {
            _urls = Array.ConvertAll(urls, static url => new Uri(url));
            _pending = Array.ConvertAll(urls, static _ => Task.CompletedTask);
        }
    }

    private void OnMessage(GossipMessage message)
    {
        lock (_lock)
        {
            PayloadVersion version = _topics[message.Topic];
            long now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
            if (_reader.Read(message.Data.Span, version, signers, now, out L2BlockRef block, out _) != GossipRule.None) return;

            SnappyBlock.Decompress(message.Data.Span, _message, out int length);
            _call.ResetWrittenCount();
            PlainRun.WritePayloadCall(_call, _message.AsSpan(BlockSignature.Size..length), version);
            byte[] payload = _call.WrittenSpan.ToArray();
            byte[] forkchoice = PlainRun.WriteForkchoiceCall(block.Id.Hash.ToString());
            for (int i = 0; i < _urls.Length; i++) _pending[i] = DeliverAsync(_urls[i], _pending[i], payload, forkchoice);
        }
    }

    private async Task DeliverAsync(Uri url, Task previous, byte[] payload, byte[] forkchoice)
    {
        await previous;
        using JsonDocument executed = await PostAsync(url, payload);
        if (!executed.RootElement.GetProperty("result").GetProperty("status").ValueEquals("VALID")) return;
        using JsonDocument updated = await PostAsync(url, forkchoice);
    }

    private async Task<JsonDocument> PostAsync(Uri url, byte[] body)
    {
        using ByteArrayContent content = new(body);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using HttpResponseMessage response = await client.PostAsync(url, content);
        return JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync());
    }
}
