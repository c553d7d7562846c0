using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>A live chain with its stub clients. Its source reports new safe and finalized heads with every block.</summary>
internal sealed class DrivenChain : IAsyncDisposable
{
    private const ulong SafeLag = 5;
    private const ulong FinalizedLag = 10;

    /// <summary>A poll and the proof take a few more blocks than <see cref="FinalizedLag"/>.</summary>
    private const ulong FinalityLagMax = 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly RecentBlocks _blocks;
    private readonly GossipOpNode _opNode;
    private readonly string _rollup;
    private readonly RpcEndpoint _source;
    private readonly RpcEndpoint _endpoint;
    private readonly QuickEngine[] _clients;
    private readonly Deliveries[] _deliveries;
    private readonly CancellationTokenSource _halt = new();
    private readonly Task _producing;

    private DrivenChain(RecentBlocks blocks, GossipOpNode opNode, string rollup, DrivenChainOptions options)
    {
        _blocks = blocks;
        _opNode = opNode;
        _rollup = rollup;
        _source = new RpcEndpoint(Spec.ChainId, static _ => null) { Method = RespondAsSource };
        _endpoint = new RpcEndpoint(Spec.ChainId, blocks.FindJson)
        {
            Method = RespondAsEndpoint,
            Receipts = _ => blocks.Receipts.Json,
        };
        _deliveries = [.. Enumerable.Range(0, options.Clients).Select(static _ => new Deliveries(new(), new()))];
        _clients = Array.ConvertAll(_deliveries, deliveries => new QuickEngine(Spec.ChainId, blocks.Head, blocks.ByHash)
        {
            HeadTold = hash => RecordDelays(deliveries, hash),
        });
        _producing = Task.Run(() => ProduceAsync(options.Offset));
    }

    public ChainSpec Spec => _blocks.Spec;

    public ulong Head => _blocks.Head.Number;

    public bool IsAtTip => _clients.All(c => c.Head.Number + 2 >= Head);

    public bool IsFinalizing => _clients.All(c => c.Finalized > 0 && c.Finalized + FinalityLagMax >= Head);

    /// <summary>For each height, the milliseconds from its gossip until the first client's head reached it.</summary>
    public ConcurrentDictionary<ulong, double> Delays => _deliveries[0].Delays;

    /// <summary>For each height, the <see cref="Stopwatch"/> timestamp of its gossip.</summary>
    public ConcurrentDictionary<ulong, long> GossipedAt { get; } = new();

    public static async Task<DrivenChain> StartAsync(string directory, DrivenChainOptions options)
    {
        RecentBlocks blocks = new(options);
        string rollup = Path.Combine(directory, $"rollup-{options.Index}.json");
        await File.WriteAllBytesAsync(rollup, RollupConfig.Write(blocks.Spec));
        return new DrivenChain(blocks, await GossipOpNode.StartAsync(blocks.Spec), rollup, options);
    }

    public JsonNode ToChainSettings(string receipts = "none", string keep = "all") => new JsonObject
    {
        ["rollup"] = _rollup,
        ["signer"] = _opNode.Signer,
        ["peers"] = new JsonArray(_opNode.Address),
        ["source"] = $"{_source.Url}",
        ["endpoints"] = new JsonArray($"{_endpoint.Url}"),
        ["receipts"] = receipts,
        ["keep"] = keep,
    };

    public IEnumerable<JsonNode> ToNodeSettings(string jwtSecret) => _clients.Select((client, index) => new JsonObject
    {
        ["name"] = $"client-{Spec.ChainId}-{index}",
        ["chain"] = $"{Spec.ChainId}",
        ["engine"] = client.Url,
        ["jwtSecret"] = jwtSecret,
        ["driver"] = "opsync",
    });

    /// <summary>Waits until the head of every client has reached a gossiped block.</summary>
    public async Task WaitForDeliveryAsync(ulong number)
    {
        long started = Stopwatch.GetTimestamp();
        while (!_deliveries.All(d => d.Delays.ContainsKey(number)))
        {
            if (Stopwatch.GetElapsedTime(started) > MeasuredProcess.PhaseTimeout)
                throw new IOException($"A client did not receive block {number}.");
            await Task.Delay(PollInterval);
        }
    }

    /// <summary>Returns the median milliseconds until the last client had a block, from a height up to the head.</summary>
    public async Task<double> MedianDelayToAllAsync(ulong first)
    {
        ulong last = Math.Max(first, Head);
        await WaitForDeliveryAsync(last);
        IEnumerable<ulong> heights = GossipedAt.Keys.Where(number => number >= first && number <= last);
        return Measurement.Median(heights.Select(number => _deliveries.Max(d => d.Delays[number])));
    }

    /// <summary>Stops the sequencer.</summary>
    public Task HaltAsync() => _halt.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await HaltAsync();
        await _producing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (QuickEngine client in _clients) client.Dispose();
        await _source.DisposeAsync();
        await _endpoint.DisposeAsync();
        await _opNode.DisposeAsync();
        _blocks.Dispose();
        _halt.Dispose();
    }

    private async Task ProduceAsync(TimeSpan offset)
    {
        while (!_halt.IsCancellationRequested)
        {
            TimeSpan wait = Spec.TimeOf(Head + 1) + offset - TimeProvider.System.GetUtcNow();
            if (wait > TimeSpan.Zero) await Task.Delay(wait, _halt.Token);
            SampleBlock block = _blocks.Produce();
            Func<Task> gossip = _opNode.Prepare(block.Facts.Version, block.Ssz);
            GossipedAt[block.Facts.Number] = Stopwatch.GetTimestamp();
            foreach (Deliveries deliveries in _deliveries) deliveries.Pending.Enqueue(block.Facts.Number);
            await gossip();
        }
    }

    private void RecordDelays(Deliveries deliveries, string hash)
    {
        ulong head = _blocks.ByHash[hash].Number;
        while (deliveries.Pending.TryPeek(out ulong number) && number <= head && deliveries.Pending.TryDequeue(out number))
        {
            deliveries.Delays[number] = Stopwatch.GetElapsedTime(GossipedAt[number]).TotalMilliseconds;
        }
    }

    private string? RespondAsEndpoint(string method) => method switch
    {
        "eth_chainId" or "eth_getBlockByNumber" or "eth_getBlockByHash" or "eth_getBlockReceipts" => null,
        "eth_blockNumber" => Result($"0x{Head:x}"),
        _ => NotAvailable(method),
    };

    private string RespondAsSource(string method) => method switch
    {
        "optimism_syncStatus" => Result(SyncStatus(Head)),
        "optimism_rollupConfig" => $"\"result\":{Encoding.UTF8.GetString(RollupConfig.Write(Spec))}",
        "optimism_version" => Result("v1.21.0"),
        "opp2p_self" => Result(new { peerID = _opNode.PeerId, addresses = new[] { _opNode.Address } }),
        _ => NotAvailable(method),
    };

    private object SyncStatus(ulong head) => new
    {
        unsafe_l2 = L2Block(_blocks[head]),
        safe_l2 = L2Block(_blocks[head - SafeLag]),
        finalized_l2 = L2Block(_blocks[head - FinalizedLag]),
        current_l1 = L1Block(head),
        current_l1_finalized = L1Block(head),
        head_l1 = L1Block(head),
        safe_l1 = L1Block(head),
        finalized_l1 = L1Block(head),
    };

    private object L1Block(ulong l2Number) => new
    {
        hash = $"{Spec.L1Genesis.Hash}",
        number = Spec.L1Genesis.Number + l2Number - RecentBlocks.SkippedHeights,
        parentHash = $"{Spec.L1Genesis.Hash}",
        timestamp = Spec.TimestampOf(l2Number),
    };

    private object L2Block(BlockInfo block) => new
    {
        hash = $"{block.Hash}",
        number = block.Number,
        parentHash = $"{block.ParentHash}",
        timestamp = block.Timestamp,
        l1origin = L1Block(block.Number),
        sequenceNumber = 0,
    };

    private static string Result(object value) => $"\"result\":{JsonSerializer.Serialize(value)}";

    private static string NotAvailable(string method) =>
        $"\"error\":{{\"code\":-32601,\"message\":\"the method {method} does not exist/is not available\"}}";

    /// <summary>The gossiped heights that one client's head has not reached, and the milliseconds that the others took.</summary>
    private sealed record Deliveries(ConcurrentQueue<ulong> Pending, ConcurrentDictionary<ulong, double> Delays);
}
