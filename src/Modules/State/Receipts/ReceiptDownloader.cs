using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;

namespace OpSync.Modules.State.Receipts;

/// <summary>Blocks whose receipts are downloaded together.</summary>
/// <param name="IsNew">Whether clients may still be executing some of the blocks.</param>
/// <param name="IsForStream">Whether a stream waits for them. It cannot skip a block, and has no deadline.</param>
internal sealed record ReceiptDownload(ReceiptsBlockRef[] Blocks, bool IsNew, bool IsForStream);

/// <summary>The data sources that could supply a chain's receipts.</summary>
/// <param name="Available">Those that accept requests, best first.</param>
/// <param name="Unavailable">Those that are configured, but down, blocked or not connected yet.</param>
internal sealed record ReceiptSources(PeerKey[] Available, PeerKey[] Unavailable)
{
    public bool IsEmpty => Available is [] && Unavailable is [];
}

/// <summary>Requests the receipts of some blocks from each client in sequence, and determines why any are missing.</summary>
/// <remarks>
/// <code>
/// all clients, best first ──► all received: done
///    ▲                    ├─► a client is rate limited, or may still be executing a new block: retry after a delay
///    │                    └─► otherwise request the first missing block alone: denied by all, or unavailable
///    └── without the clients that lack an old block
/// </code>
/// </remarks>
/// <param name="bytesMax">Stops requesting once this many bytes have been received.</param>
/// <param name="send">Sends a request to a client.</param>
internal sealed class ReceiptDownloader(
    ReceiptDownload download, ReceiptBatchSizer sizer, long bytesMax,
    Func<PeerKey, GetReceiptsRequest, Task<PeerResponse>> send, TimeProvider time)
{
    /// <summary>Maximum number of client errors to report.</summary>
    private const int ProblemsMax = 3;

    /// <summary>Maximum number of nodes tried per round for a new block, which none of them may have executed yet.</summary>
    private const int NewBlockNodesMax = 2;

    /// <summary>Timeout per client. A healthy client needs a few milliseconds.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Overall deadline, after which no further client is tried.</summary>
    public static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(12);

    /// <summary>Timeout for one block after an earlier timeout. Its receipts may be tens of megabytes.</summary>
    private static readonly TimeSpan LargeResponseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Maximum wait for a new block to be executed. A healthy client needs less than a second.</summary>
    private static readonly TimeSpan ExecutionMax = TimeSpan.FromSeconds(4);

    /// <summary>Minimum retry delay for a rate-limited client, used if it specifies none.</summary>
    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromMilliseconds(250);

    /// <summary>Backoff while a client is executing a block.</summary>
    private static readonly Backoff ExecutionBackoff = new(TimeSpan.FromMilliseconds(100), TimeMax);

    private readonly byte[]?[] _lists = new byte[]?[download.Blocks.Length];
    private readonly HashSet<PeerKey> _exhausted = [];   // retrying these clients would give the same result
    private readonly Dictionary<PeerKey, PeerResponse> _failures = [];   // each client's last response, if it had no receipts
    private readonly HashSet<int> _oversized = [];   // blocks whose verified list is too large
    private readonly HashSet<int> _oversizedJson = [];   // blocks for which a client's unverified response was too large
    private readonly long _started = time.GetTimestamp();
    private TimeSpan? _rateLimitDelay;   // retry delay, if a client was rate limited
    private long _bytes;

    private ReceiptsPage NoSource => new(
        _lists, "no execution client, RPC endpoint or devp2p peer is configured to serve this chain's receipts",
        ReceiptsFault.NoSource);

    private IEnumerable<int> Missing => Enumerable.Range(0, _lists.Length).Where(i => _lists[i] is null);

    private bool IsDone => _bytes >= bytesMax || Array.TrueForAll(_lists, static l => l is not null);

    private TimeSpan TimeLeft => TimeMax - time.GetElapsedTime(_started);

    /// <summary>The client that last served receipts.</summary>
    public PeerKey? Latest { get; private set; }

    public async Task<ReceiptsPage> RunAsync(Func<Task<ReceiptSources>> findSources)
    {
        ReceiptSources sources = await FetchFromAllAsync(findSources);
        int first = Missing.FirstOrDefault(-1);
        if (first < 0) return new ReceiptsPage(_lists);
        if (sources.IsEmpty) return NoSource;
        bool isDenied = !IsDone && !IsTooLarge(first, sources) && await FetchAloneAsync(first, sources);
        if (_lists[first] is not null) return new ReceiptsPage(_lists);
        if (IsTooLarge(first, sources))
        {
            string limit = $"the receipts exceed the limit of {GetReceiptsRequest.JsonBytesMax >> 20} MiB as JSON, "
                + $"or {GetReceiptsRequest.ListBytesMax >> 20} MiB in binary form";
            return new ReceiptsPage(_lists, limit, ReceiptsFault.TooLarge);
        }

        // If the download made progress until it ran out of time or bytes, the caller continues immediately.
        if (Latest is not null && (IsDone || _failures.Count == 0)) return new ReceiptsPage(_lists);
        return new ReceiptsPage(_lists, DescribeFailures(sources), isDenied ? ReceiptsFault.Denied : ReceiptsFault.Unavailable);
    }

    /// <returns>The data sources of the last round.</returns>
    private async Task<ReceiptSources> FetchFromAllAsync(Func<Task<ReceiptSources>> findSources)
    {
        for (TimeSpan execution = ExecutionBackoff.First; ; execution = ExecutionBackoff.Next(execution))
        {
            _rateLimitDelay = null;
            ReceiptSources sources = await findSources();
            int nodes = 0;
            foreach (PeerKey client in sources.Available)
            {
                bool isSkipped = download.IsNew && NodeSourceKey.Is(client.Value) && ++nodes > NewBlockNodesMax;
                if (!isSkipped && !_exhausted.Contains(client)) await FetchFromAsync(client);
            }

            if (IsDone || sources.Available is []) return sources;
            bool isExecuted = !download.IsNew || time.GetElapsedTime(_started) + execution > ExecutionMax;
            TimeSpan? delay = isExecuted || _rateLimitDelay < execution ? _rateLimitDelay : execution;
            if (delay is not { } wait || wait > TimeLeft) return sources;
            await Task.Delay(wait, time);
        }
    }

    private async Task FetchFromAsync(PeerKey client)
    {
        // Keep requesting from a client as long as it serves some of the receipts.
        while (!IsDone && TimeLeft > TimeSpan.Zero)
        {
            int[] places = [.. Missing.Take(sizer.BlocksMax)];
            GetReceiptsRequest request = new([.. places.Select(i => download.Blocks[i])])
            {
                TimeLimit = ResponseTimeout,
                IsUrgent = download.IsNew,
            };
            PeerResponse response = await send(client, request);
            if (Accept(client, places, response)) continue;
            if (response.Outcome == FetchOutcome.RateLimited)
            {
                TimeSpan after = response.RetryAfter > RetryDelayMin ? response.RetryAfter : RetryDelayMin;
                _rateLimitDelay = _rateLimitDelay < after ? _rateLimitDelay : after;
            }
            else if (!(download.IsNew && response.Outcome is FetchOutcome.NotFound or FetchOutcome.NotAsked))
            {
                _exhausted.Add(client);
            }

            return;
        }
    }

    /// <summary>
    /// Requests one block from the clients that may have needed more time for it, or from all if they may all deny it.
    /// </summary>
    /// <returns>True if every data source denies having the receipts.</returns>
    private async Task<bool> FetchAloneAsync(int place, ReceiptSources sources)
    {
        // Clients lack a new block after every reorg, so only a stream's request justifies the additional calls.
        bool isDenied = (download.IsForStream || !download.IsNew) && sources.Unavailable is []
            && _failures.Values.All(static f => f.Outcome is FetchOutcome.NotFound or FetchOutcome.Unsupported);
        foreach (PeerKey client in sources.Available)
        {
            bool wasSlow = download.IsForStream
                && _failures.GetValueOrDefault(client)?.Outcome is FetchOutcome.Timeout or FetchOutcome.OurFault;
            if (!isDenied && !wasSlow) continue;
            if (TimeLeft <= TimeSpan.Zero) return false;

            // Even the last request must end before the caller's grain call times out.
            TimeSpan limit = wasSlow ? LargeResponseTimeout : ResponseTimeout;
            GetReceiptsRequest request = new([download.Blocks[place]])
            {
                TimeLimit = limit < TimeLeft + ResponseTimeout ? limit : TimeLeft + ResponseTimeout,
                IsUrgent = true,
                ChecksHead = isDenied,
            };
            PeerResponse response = await send(client, request);
            if (Accept(client, [place], response)) return false;
            isDenied &= response.Value is ReceiptsDenial;
        }

        return isDenied;
    }

    /// <summary>An unverified response is conclusive only if no other data source may still serve the receipts.</summary>
    private bool IsTooLarge(int place, ReceiptSources sources) =>
        _oversized.Contains(place) || (_oversizedJson.Contains(place) && sources.Unavailable is [] && _failures.Values.All(
            static f => f is { Value: OversizedReceipts } or { Outcome: FetchOutcome.NotFound or FetchOutcome.Unsupported }));

    /// <returns>False if the response has no usable list.</returns>
    private bool Accept(PeerKey client, int[] places, PeerResponse response)
    {
        if (response.Value is OversizedReceipts) _oversizedJson.Add(places[0]);
        byte[]?[] lists = (response.Value as ReceiptsResponse)?.Lists ?? [];
        List<byte[]> accepted = [];
        for (int i = 0; i < lists.Length; i++)
        {
            if (lists[i] is not { } list) continue;
            _bytes += list.Length;
            if (list.Length > GetReceiptsRequest.ListBytesMax)
            {
                _oversized.Add(places[i]);
                continue;
            }

            _lists[places[i]] = list;
            accepted.Add(list);
        }

        if (accepted.Count == 0)
        {
            _failures[client] = response;
            return false;
        }

        Latest = client;
        _failures.Remove(client);
        sizer.Observe(accepted);
        return true;
    }

    /// <summary>Lists the clients that merely lack the receipts last, because the others are the reason for waiting.</summary>
    private string DescribeFailures(ReceiptSources sources)
    {
        IEnumerable<string> problems = sources.Unavailable.Except(_failures.Keys)
            .Select(static source => $"{source.Value} is unavailable")
            .Concat(_failures.OrderBy(static f => f.Value.Outcome == FetchOutcome.NotFound)
                .Select(static f => $"{f.Key.Value} {Describe(f.Value)}"));
        return string.Join("; ", problems.Take(ProblemsMax).DefaultIfEmpty("the download timed out"));
    }

    private static string Describe(PeerResponse response) => response switch
    {
        { Value: OversizedReceipts } => $"returned more than {GetReceiptsRequest.JsonBytesMax >> 20} MiB",
        { Outcome: FetchOutcome.NotFound, Problem: "" } => "does not have the receipts",
        { Outcome: FetchOutcome.NotFound } => $"does not have the receipts: {response.Problem}",
        { Outcome: FetchOutcome.OurFault } => "could not be read: a silo is busy, or the response exceeds memoryBudgetMib",
        { Problem.Length: > 0 } => $"failed: {response.Problem}",
        { Outcome: FetchOutcome.NotAsked } => "is unavailable",
        { Outcome: FetchOutcome.Timeout } => "timed out",
        { Outcome: FetchOutcome.RateLimited } => "is rate limited",
        { Outcome: FetchOutcome.Unsupported } => "does not serve receipts",
        _ => "returned no receipts that match the block",
    };
}
