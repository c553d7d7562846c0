using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures how one process with SQLite delivers receipts and logs, which it fetches from an RPC endpoint.</summary>
internal sealed class IndexerRun
{
    private const int Streams = 10;
    private const int PollerBatchBlocks = 10;

    /// <summary>No sample block has a log of this contract.</summary>
    private const string AbsentAddress = "0x4444444444444444444444444444444444444444";

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(20);

    private readonly int _transactions;
    private readonly Lazy<EndpointChain> _chain;

    // Each measurement has its own blocks. They are used from the highest down, so that each range starts as missing.
    private readonly BlockRange _filtered;
    private readonly BlockRange _shared;
    private readonly BlockRange _timed;
    private readonly BlockRange _warmUp;
    private readonly BlockRange _stored;

    /// <param name="transactions">Number of transactions per block. Each has one log, except the deposit.</param>
    /// <param name="unit">Number of blocks in the shortest range. The chain is ten times as long.</param>
    public IndexerRun(int transactions, ulong unit)
    {
        _transactions = transactions;
        _filtered = new BlockRange(1, unit);
        _shared = _filtered.Next(unit);
        _timed = _shared.Next(4 * unit);
        _warmUp = _timed.Next(2 * unit);
        _stored = _warmUp.Next(2 * unit);
        _chain = new Lazy<EndpointChain>(() => EndpointChain.WithReceipts(transactions, _stored.Last));
    }

    private int LogsPerBlock => _transactions - 1;

    public async Task MeasureAsync(Figures figures)
    {
        EndpointChain chain = _chain.Value;
        ReceiptCalls calls = new(chain);
        await using RpcEndpoint endpoint = new(chain.ChainId, chain.FindJson)
        {
            Receipts = calls.Respond,
            Delay = static () => Task.Delay(RoundTrip),
        };
        using TempDirectory directory = new();
        JsonObject settings =
            chain.ToSettings(directory["rollup.json"], [_filtered, _shared, _timed, _warmUp, _stored], endpoint.Url);
        using SingleProcess opsync = new(figures.Program, settings);
        await opsync.WarmUpAsync(_stored);
        IndexerClient client = new(opsync.Gateway);

        // The first pass also fetches and stores the receipts.
        double cpu = await opsync.MeasureCpuAsync(_stored, () => client.GetLogsAsync(_stored, LogsPerBlock));
        Add(figures, "CPU per stored block of `eth_getLogs`, ms", cpu);
        bool streamsLogs = await client.StreamsLogsAsync(_stored.First);
        if (streamsLogs) cpu = await opsync.MeasureCpuAsync(_stored, () => client.StreamAsync(_stored, "logs", LogsPerBlock));
        Add(figures, "CPU per stored block of `include=logs`, or of `eth_getLogs` in a program without it, ms", cpu);
        if (streamsLogs) await MeasureMissingAsync(figures, opsync.Gateway, endpoint.Url, calls);
    }

    private async Task MeasureMissingAsync(Figures figures, GatewayClient gateway, Uri endpoint, ReceiptCalls calls)
    {
        IndexerClient client = new(gateway);
        await client.StreamAsync(_warmUp, "receipts", _transactions);

        await gateway.RequireStatusAsync(_timed.Last, HttpStatusCode.NotFound);
        double rate = await MeasureRateAsync(() => client.StreamAsync(_timed, "receipts", _transactions));
        double callsOfOne = calls.PerBlock(_timed);
        Poller poller = new(endpoint, _transactions, hasReceipts: true);
        await poller.FetchAsync(_warmUp, PollerBatchBlocks, batches: 1);
        double pollerRate = await MeasureRateAsync(() => poller.FetchAsync(_timed, PollerBatchBlocks, batches: 1));
        Add(figures, "Blocks/s of `include=receipts` over missing blocks", rate);
        Add(figures, "The same, relative to a poller", rate / pollerRate);

        await gateway.RequireStatusAsync(_shared.Last, HttpStatusCode.NotFound);
        await Task.WhenAll(Enumerable.Range(0, Streams).Select(_ => client.StreamAsync(_shared, "receipts", _transactions)));
        Add(figures, "Calls for receipts by ten streams, relative to one", calls.PerBlock(_shared) / callsOfOne);

        await client.StreamAsync(_filtered, "logs", itemsPerBlock: 0, $"&address={AbsentAddress}");
        Add(figures, "Calls for receipts per block whose bloom rules out the filter", calls.PerBlock(_filtered));
    }

    /// <summary>Returns the blocks per second of one pass over the timed range.</summary>
    private async Task<double> MeasureRateAsync(Func<Task> read)
    {
        long started = Stopwatch.GetTimestamp();
        await read();
        return _timed.Count / Stopwatch.GetElapsedTime(started).TotalSeconds;
    }

    private void Add(Figures figures, string name, double value) => figures.Add($"{_transactions} transactions: {name}", value);

    /// <summary>Responds to the endpoint's calls for receipts, and counts them by height.</summary>
    private sealed class ReceiptCalls(EndpointChain chain)
    {
        private readonly ConcurrentQueue<ulong> _heights = new();

        public byte[]? Respond(string key)
        {
            if (chain.FindReceipts(key) is not var (height, json)) return null;
            _heights.Enqueue(height);
            return json;
        }

        public double PerBlock(BlockRange range) => (double)_heights.Count(range.Contains) / range.Count;
    }
}
