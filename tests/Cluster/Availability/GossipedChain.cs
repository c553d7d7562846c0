using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Availability;

/// <summary>A chain that grows in real time, with 3 peers that gossip its blocks and an RPC endpoint that serves them.</summary>
internal sealed class GossipedChain : IAsyncDisposable
{
    private const int PeerCount = 3;
    private const string Latest = "latest";

    /// <summary>Blocks by hex number, hash and tag.</summary>
    private readonly ConcurrentDictionary<string, SampleBlock> _blocks = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly RpcEndpoint _endpoint;
    private readonly GossipOpNode[] _peers;
    private readonly Task _producing;

    private GossipedChain(SampleChain chain, GossipOpNode[] peers, IPAddress address)
    {
        Spec = chain.Spec;
        _peers = peers;
        Add(chain.Genesis);
        _endpoint = new RpcEndpoint(Spec.ChainId, FindJson, address);
        _producing = Task.Run(() => ProduceAsync(chain));
    }

    public ChainSpec Spec { get; }

    public ulong Tip => _blocks[Latest].Facts.Number;

    public static async Task<GossipedChain> StartAsync(FleetOptions options, IPAddress address)
    {
        SampleChain chain = new(new SampleChainOptions
        {
            Profile = options.Profile,
            BlockMilliseconds = options.BlockMilliseconds,
            GenesisTime = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds(),
        });
        GossipOpNode[] peers = await Task.WhenAll(
            Enumerable.Range(0, PeerCount).Select(_ => GossipOpNode.StartAsync(chain.Spec, address)));
        return new GossipedChain(chain, peers, address);
    }

    /// <summary>Returns the chain's entry for a configuration file.</summary>
    public object ToConfig(string rollup) => new
    {
        rollup,
        signer = _peers[0].Signer,
        peers = _peers.Select(static p => p.Address),
        endpoints = new[] { _endpoint.Url },
    };

    public bool Contains(BlockId block) => _blocks.ContainsKey(block.Hash.ToString());

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _producing;
        foreach (GossipOpNode peer in _peers) await peer.DisposeAsync();
        await _endpoint.DisposeAsync();
        _stop.Dispose();
    }

    private async Task ProduceAsync(SampleChain chain)
    {
        foreach (SampleBlock block in chain.Blocks(long.MaxValue))
        {
            TimeSpan wait = Spec.TimeOf(block.Facts.Number) - TimeProvider.System.GetUtcNow();
            if (wait > TimeSpan.Zero) await Task.Delay(wait);
            if (_stop.IsCancellationRequested) return;
            Add(block);
            foreach (GossipOpNode peer in _peers) await peer.PublishAsync(block.Facts.Version, block.Ssz);
        }
    }

    private void Add(SampleBlock block)
    {
        foreach (string key in (string[])[$"0x{block.Facts.Number:x}", block.Facts.Hash.ToString(), Latest]) _blocks[key] = block;
    }

    private byte[]? FindJson(string key)
    {
        if (!_blocks.TryGetValue(key, out var block)) return null;
        PayloadFault fault = ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView payload);
        Assert.Equal(PayloadFault.None, fault);
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) BlockJson.TryWriteFull(writer, payload);
        return buffer.WrittenSpan.ToArray();
    }
}
