using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.ProcessKit;

/// <summary>
/// A sample chain that grows in real time, with a current op-node and its execution client. Only the client serves old blocks.
/// </summary>
internal sealed class LiveChain : IAsyncDisposable
{
    private const ulong SafeLag = 5;
    private const ulong FinalizedLag = 10;

    private readonly ConcurrentDictionary<ulong, SampleBlock> _blocks = new();
    private readonly IEnumerator<SampleBlock> _upcoming;
    private readonly RpcEndpoint _source;
    private readonly CancellationTokenSource _end = new();
    private Task _producing = Task.CompletedTask;
    private ulong _head;

    private LiveChain(ChainSpec spec, IEnumerable<SampleBlock> blocks, GossipOpNode opNode, string rollup, IPAddress? address)
    {
        Spec = spec;
        OpNode = opNode;
        Rollup = rollup;
        Client = new ScriptedEngine(Spec, kind: ClientKind.Reth);
        Rpc = new ScriptedEngine(Spec, kind: ClientKind.Reth) { IsOrdinary = true };
        _upcoming = blocks.GetEnumerator();
        _source = new RpcEndpoint(Spec.ChainId, static _ => null, address) { Method = Respond };
    }

    public ChainSpec Spec { get; }

    /// <summary>Path of the rollup config.</summary>
    public string Rollup { get; }

    public GossipOpNode OpNode { get; }

    /// <summary>The op-node's RPC.</summary>
    public Uri SourceUrl => _source.Url;

    /// <summary>Number of requests to <see cref="SourceUrl"/>.</summary>
    public int SourceRequests => _source.Requests;

    /// <summary>The Engine port of the client that the op-node drives.</summary>
    public ScriptedEngine Client { get; }

    /// <summary>The regular RPC port of that client.</summary>
    public ScriptedEngine Rpc { get; }

    public ulong Head => Volatile.Read(ref _head);

    /// <summary>Returns false for a height whose gossip message is lost.</summary>
    public Func<ulong, bool> IsGossiped { get; set; } = static _ => true;

    /// <param name="directory">Directory for the rollup config.</param>
    /// <param name="past">Number of blocks that exist at startup.</param>
    /// <param name="address">The op-node's listen address; defaults to loopback.</param>
    public static async Task<LiveChain> StartAsync(
        string directory, ulong past = 30, ulong blockMilliseconds = 1_000, IPAddress? address = null)
    {
        ulong now = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        SampleChain sample = new(new SampleChainOptions
        {
            Profile = SampleProfile.Small,
            GenesisTime = now - (past * blockMilliseconds / 1_000),
            BlockMilliseconds = blockMilliseconds,
        });
        return await StartAsync(directory, sample.Spec, sample.Blocks(long.MaxValue), past, address);
    }

    /// <summary>Starts a chain of the given blocks, which begin at height 1 and must not end.</summary>
    public static async Task<LiveChain> StartAsync(
        string directory, ChainSpec spec, IEnumerable<SampleBlock> blocks, ulong past, IPAddress? address = null)
    {
        GossipOpNode opNode = await GossipOpNode.StartAsync(spec, address);
        LiveChain chain = new(spec, blocks, opNode, Path.Combine(directory, "rollup.json"), address);
        await File.WriteAllBytesAsync(chain.Rollup, RollupConfig.Write(spec));
        while (chain.Head < past) chain.ProduceBlock();
        chain._producing = Task.Run(chain.ProduceAsync);
        return chain;
    }

    /// <summary>Starts an execution client that has no driver. The caller disposes it.</summary>
    public ScriptedEngine CreateReplica(ulong head = 0, ClientKind kind = ClientKind.Reth) =>
        Import(new ScriptedEngine(Spec, kind: kind), head);

    /// <summary>Starts the regular RPC port of a client that stays at a block. The caller disposes it.</summary>
    public ScriptedEngine CreateRpc(ulong head) =>
        Import(new ScriptedEngine(Spec, kind: ClientKind.Reth) { IsOrdinary = true }, head);

    private ScriptedEngine Import(ScriptedEngine replica, ulong head)
    {
        for (ulong number = 1; number <= head; number++) replica.Import(_blocks[number].Ssz, _blocks[number].Facts.Version);
        return replica;
    }

    /// <summary>Stops the sequencer. The op-node and its client keep responding.</summary>
    public Task HaltAsync() => _end.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _producing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _source.DisposeAsync();
        await OpNode.DisposeAsync();
        await Client.DisposeAsync();
        await Rpc.DisposeAsync();
        _upcoming.Dispose();
        _end.Dispose();
    }

    private async Task ProduceAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            TimeSpan wait = Spec.TimeOf(Head + 1) - TimeProvider.System.GetUtcNow();
            if (wait > TimeSpan.Zero) await Task.Delay(wait, _end.Token);
            SampleBlock block = ProduceBlock();
            if (IsGossiped(block.Facts.Number)) await OpNode.PublishAsync(block.Facts.Version, block.Ssz);
        }
    }

    private SampleBlock ProduceBlock()
    {
        _upcoming.MoveNext();
        SampleBlock block = _upcoming.Current;
        _blocks[block.Facts.Number] = block;
        Client.Import(block.Ssz, block.Facts.Version);
        Rpc.Import(block.Ssz, block.Facts.Version);
        Volatile.Write(ref _head, block.Facts.Number);
        return block;
    }

    public string Respond(string method) => method switch
    {
        "optimism_syncStatus" => $"\"result\":{SyncStatus().ToJsonString()}",
        "optimism_rollupConfig" => $"\"result\":{Encoding.UTF8.GetString(RollupConfig.Write(Spec))}",
        "optimism_version" => "\"result\":\"v1.21.0\"",
        "opp2p_self" => $"\"result\":{{\"peerID\":\"{OpNode.PeerId}\",\"addresses\":[\"{OpNode.Address}\"]}}",
        _ => $"\"error\":{{\"code\":-32601,\"message\":\"the method {method} does not exist/is not available\"}}",
    };

    public JsonObject SyncStatus()
    {
        ulong head = Head;
        JsonObject status = new()
        {
            ["unsafe_l2"] = L2Block(head),
            ["safe_l2"] = L2Block(head - Math.Min(head, SafeLag)),
            ["finalized_l2"] = L2Block(head - Math.Min(head, FinalizedLag)),
        };
        BlockId l1 = new(Spec.L1Genesis.Number + head, Spec.L1Genesis.Hash);
        foreach (string name in (string[])["current_l1", "current_l1_finalized", "head_l1", "safe_l1", "finalized_l1"])
        {
            status[name] = Block(l1, default, Spec.TimestampOf(head));
        }

        return status;
    }

    public JsonObject L2Block(ulong number)
    {
        JsonObject block = _blocks.GetValueOrDefault(number)?.Facts is { } facts
            ? Block(facts.Id, facts.ParentHash, facts.Timestamp)
            : Block(Spec.Genesis, default, Spec.GenesisTime);
        block["l1origin"] = new JsonObject { ["hash"] = $"{Spec.L1Genesis.Hash}", ["number"] = Spec.L1Genesis.Number + number };
        block["sequenceNumber"] = 0;
        return block;
    }

    private static JsonObject Block(BlockId id, Hash32 parent, ulong timestamp) => new()
    {
        ["hash"] = $"{id.Hash}",
        ["number"] = id.Number,
        ["parentHash"] = $"{parent}",
        ["timestamp"] = timestamp,
    };
}
