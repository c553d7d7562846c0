using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Peers;
using OpSync.TestKit;

namespace OpSync.Bench.Micro.Fetching;

/// <summary>
/// Measures blocks per second from one RPC endpoint with a response delay, sequentially and as a silo fetches them. Both sides
/// share the cores.
/// </summary>
internal static class EndpointBench
{
    private const int SingleBlocks = 100;

    public static async Task<int> Run(string[] args)
    {
        int blocks = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 3_000;
        TimeSpan delay = TimeSpan.FromMilliseconds(args.Length > 1 ? int.Parse(args[1], CultureInfo.InvariantCulture) : 50);
        SampleProfile profile = args.Length > 2 ? Enum.Parse<SampleProfile>(args[2], ignoreCase: true) : SampleProfile.Default;
        SampleChain chain = new(new SampleChainOptions { Profile = profile });
        Dictionary<string, byte[]> answers = new(blocks);
        BlockId last = default;
        long bytes = 0;
        foreach (SampleBlock block in chain.Blocks((ulong)blocks))
        {
            byte[] json = ToJson(block);
            answers[$"0x{block.Facts.Number:x}"] = json;
            (last, bytes) = (block.Facts.Id, bytes + json.Length);
        }

        Print($"{blocks} blocks of {bytes / blocks / 1_000} kB in JSON, answers after {delay.TotalMilliseconds} ms");
        await using RpcEndpoint endpoint = new(chain.Spec.ChainId, answers.GetValueOrDefault) { Delay = () => Task.Delay(delay) };
        double single = await OneByOneAsync(endpoint.Url, chain.Spec);
        double many = await FetchAsync(endpoint.Url, chain, last);
        Print($"one at a time: {single:F1} blocks/s");
        Print($"silo: {many:F0} blocks/s, stored, {many / single:F0} times as many");
        return 0;
    }

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));

    private static byte[] ToJson(SampleBlock block)
    {
        if (ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView payload) != PayloadFault.None)
            throw new InvalidOperationException("A sample block cannot be read.");
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) BlockJson.TryWriteFull(writer, payload);
        return buffer.WrittenSpan.ToArray();
    }

    private static async Task<double> OneByOneAsync(Uri url, ChainSpec chain)
    {
        using HttpClient client = new();
        long began = Stopwatch.GetTimestamp();
        for (int number = 1; number <= SingleBlocks; number++)
        {
            object[] parameters = [$"0x{number:x}", true];
            using HttpResponseMessage response = await client.PostAsJsonAsync(
                url, new { jsonrpc = "2.0", id = 1, method = "eth_getBlockByNumber", @params = parameters });
            using JsonDocument answer = await JsonDocument.ParseAsync(await response.Content.ReadAsStreamAsync());
            if (PayloadJson.ReadBlock(answer.RootElement.GetProperty("result"), chain, out _, out _) is { } error)
                throw new IOException(error);
        }

        return SingleBlocks / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private static async Task<double> FetchAsync(Uri url, SampleChain chain, BlockId last)
    {
        string directory = Directory.CreateTempSubdirectory("opsync-bench-").FullName;
        try
        {
            BlockEndpoint endpoint = new(url, PeerPreference.Usual, []);
            await using DataDirectory store = DataDirectory.OpenWriter(
                directory, ChainIdentity.Of(chain.Spec));
            using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
            HostApplicationBuilder builder = Host.CreateApplicationBuilder(
                new HostApplicationBuilderSettings { DisableDefaults = true });
            builder.AddOpSyncSilo(new SiloSettings
            {
                Chains = [new ServedChain(chain.Spec, store.Blocks) { Options = new() { Endpoints = [endpoint] } }],
                State = store.State,
                Identity = identity,
            });
            using IHost host = builder.Build();
            await host.StartAsync();
            IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
            IChainGrain grain = grains.GetChain(chain.Spec.ChainId);
            await grain.AddPeer(endpoint.Key.Value, [endpoint.Address], configured: true);
            long began = Stopwatch.GetTimestamp();
            RangePostResult posted = await grain.PostRange(new RangePost(1, last.Number, last, TrustRank.Configured, null, 0));
            ISyncRangeGrain range = grains.GetRange(chain.Spec.ChainId, posted.RangeId!);
            while ((await range.GetReport()).State != RangeState.Complete) await Task.Delay(20);
            double rate = last.Number / Stopwatch.GetElapsedTime(began).TotalSeconds;
            await host.StopAsync();
            return rate;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
