using OpSync.Contracts.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Tracks a chain's open streams and their chunks, and decides which chunks may start and which must end.</summary>
/// <remarks>
/// A chunk is fetched by an internal range, and then keeps its blocks from pruning until no stream needs it. Only the range is
/// persisted. After a restart, streams request their chunks again, and blocks that were pruned meanwhile are fetched again.
/// </remarks>
internal sealed class ChainStreams(ChainDocument document, TimeProvider time)
{
    /// <summary>Identifies the ranges of chunks in stored documents, so it must not change.</summary>
    public const string PurposePrefix = NodeRangeLeases.PurposePrefix + "stream/";

    /// <summary>Maximum number of chunks. Look-ahead may use half, so that it does not make other streams wait.</summary>
    private const int ChunksMax = 64;

    private const int CallerChunksMax = 16;

    /// <summary>Maximum number of leases of streams that do not fetch. Further ones are only missing from the status.</summary>
    private const int LeasesMax = 65_536;

    /// <summary>Gateways renew every 10 s, so a lease survives one call that times out.</summary>
    private static readonly TimeSpan LeaseDuration = TimeSpan.FromSeconds(45);

    /// <summary>Time for which chunks may delay pruning before new ones wait for it.</summary>
    private static readonly TimeSpan PruningDelayMax = TimeSpan.FromMinutes(10);

    /// <summary>The pruner calls every minute while it is delayed. After this long, no chunk waits for it.</summary>
    private static readonly TimeSpan PrunerTimeout = TimeSpan.FromMinutes(3);

    /// <summary>While others wait, a chunk ends if it has stored nothing for this long.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(2);

    /// <summary>Time for which a failure or a refusal is remembered. A waiting stream repeats its request sooner.</summary>
    private static readonly TimeSpan FailureLifetime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, (ChunkRequest[] Chunks, long RenewedAt)> _leases = [];
    private readonly List<Chunk> _chunks = [];
    private (long Since, long Latest)? _pruningDelay;
    private long? _refusedAt;

    public int Count => _leases.Count;

    /// <summary>The lowest height that a chunk keeps from pruning.</summary>
    public ulong LowestHeld => _chunks.Select(static c => c.Request.Heights.First).Append(ulong.MaxValue).Min();

    /// <summary>True if chunks have delayed pruning for so long that new ones must wait for it.</summary>
    public bool IsDraining => _pruningDelay is var (since, latest)
        && time.GetElapsedTime(since) >= PruningDelayMax && time.GetElapsedTime(latest) < PrunerTimeout;

    public void Renew(string streamId)
    {
        if (_leases.TryGetValue(streamId, out (ChunkRequest[] Chunks, long) lease)) Demand(streamId, lease.Chunks);
        else if (_leases.Count < LeasesMax) Demand(streamId, []);
    }

    /// <summary>Replaces the chunks that a stream needs, and renews its lease.</summary>
    public void Demand(string streamId, ChunkRequest[] chunks) => _leases[streamId] = (chunks, time.GetTimestamp());

    public void Close(string streamId) => _leases.Remove(streamId);

    /// <summary>Returns the chunk that has all blocks of a request, or null.</summary>
    public Chunk? Find(ChunkRequest request) => _chunks.Find(c => c.Serves(request));

    /// <summary>Returns true if the limits allow another chunk.</summary>
    public bool HasRoom(string caller, bool isLookAhead)
    {
        int divisor = isLookAhead ? 2 : 1;
        return _chunks.Count < ChunksMax / divisor && _chunks.Count(c => c.Caller == caller) < CallerChunksMax / divisor;
    }

    /// <summary>Records that a stream waits until other chunks have ended.</summary>
    public void OnRefused() => _refusedAt = time.GetTimestamp();

    /// <param name="rangeId">The range that fetches the chunk; null if its blocks are stored.</param>
    public void Add(ChunkRequest request, string caller, string? rangeId, bool isLookAhead)
    {
        _chunks.RemoveAll(c => rangeId is not null && c.RangeId == rangeId);
        long now = time.GetTimestamp();
        _chunks.Add(new Chunk(request, caller) { RangeId = rangeId, IsLookAhead = isLookAhead, ProgressAt = now });
    }

    public void Remove(Chunk chunk) => _chunks.Remove(chunk);

    /// <summary>Records the progress of a range. Other ranges than those of chunks are ignored.</summary>
    public void OnReport(RangeReport report)
    {
        if (_chunks.Find(c => c.RangeId == report.RangeId) is not { } chunk) return;
        if (report.Stored > chunk.Stored) chunk.ProgressAt = time.GetTimestamp();
        chunk.Stored = Math.Max(chunk.Stored, report.Stored);
        chunk.Stall = report.StallText;
    }

    /// <summary>Records the end of a chunk's range. If that was only canceled, the next request opens another.</summary>
    public void OnClosed(RangeReport report)
    {
        if (_chunks.Find(c => c.RangeId == report.RangeId) is not { } chunk) return;
        bool hasFailed = report is { State: RangeState.AnchorMismatch } or { State: RangeState.Complete, IsProven: false };
        chunk.RangeId = null;
        chunk.Failure = hasFailed ? report.StallText : null;
        chunk.ProgressAt = time.GetTimestamp();
        chunk.Ended.TrySetResult();
    }

    /// <summary>Records whether a chunk has kept the pruner from deleting blocks that are due.</summary>
    public void OnPruning(bool isDelayed)
    {
        long now = time.GetTimestamp();
        long since = _pruningDelay is var (began, latest) && time.GetElapsedTime(latest) < PrunerTimeout ? began : now;
        _pruningDelay = isDelayed ? (since, now) : null;
    }

    /// <summary>Removes expired leases, and adds the chunks of an earlier activation or of a post that failed.</summary>
    public void Review()
    {
        foreach (string id in _leases.Where(l => time.GetElapsedTime(l.Value.RenewedAt) > LeaseDuration)
            .Select(static l => l.Key).ToArray())
        {
            _leases.Remove(id);
        }

        foreach (ChainDocument.OpenRange range in document.Ranges.Where(r => r.IsChunk && _chunks.All(c => c.RangeId != r.Id)))
        {
            Anchor anchor = range.Target.ToTarget().Anchor;
            ChunkRequest request = new(range.Target.ToTarget().Range, anchor.IsChainRank ? null : anchor.Block);
            long now = time.GetTimestamp();
            _chunks.Add(new Chunk(request, range.Owners?[0].Name ?? "")
            {
                RangeId = range.Id,
                IsLookAhead = range.Priority < 0,
                ProgressAt = now,
                FoundAt = now,
            });
        }
    }

    /// <summary>Returns the chunks that must end.</summary>
    /// <param name="isPruningOverdue">True if posted ranges wait for pruning.</param>
    public Chunk[] FindExpired(bool isPruningOverdue)
    {
        if (_chunks.Count == 0) return [];
        bool isContended = isPruningOverdue || IsDraining || IsWithin(_refusedAt, FailureLifetime);
        ChunkRequest[] needed = [.. _leases.Values.SelectMany(static l => l.Chunks)];
        return [.. _chunks.Where(HasExpired)];

        bool HasExpired(Chunk chunk) =>
            (!needed.Any(chunk.Serves) && !IsWithin(chunk.FoundAt, LeaseDuration))
            || (isContended && !IsWithin(chunk.ProgressAt, IdleMax))
            || (chunk.Failure is not null && !IsWithin(chunk.ProgressAt, FailureLifetime));
    }

    private bool IsWithin(long? timestamp, TimeSpan duration) => timestamp is { } at && time.GetElapsedTime(at) < duration;

    /// <param name="caller">The caller whose limit the chunk counts toward.</param>
    internal sealed class Chunk(ChunkRequest request, string caller)
    {
        public ChunkRequest Request => request;

        public string Caller => caller;

        /// <summary>The range that fetches the blocks; null once it has ended.</summary>
        public string? RangeId { get; set; }

        /// <summary>Completes when the range ends.</summary>
        public TaskCompletionSource Ended { get; } = new();

        /// <summary>True until a stream needs the chunk next.</summary>
        public bool IsLookAhead { get; set; }

        public ulong Stored { get; set; }

        /// <summary>When the chunk started, last stored a block, or ended its range.</summary>
        public long ProgressAt { get; set; }

        /// <summary>When its range was found without a lease. Its streams then have time to request it again.</summary>
        public long? FoundAt { get; init; }

        /// <summary>Human-readable reason why the range is stalled; empty if it is not.</summary>
        public string Stall { get; set; } = "";

        /// <summary>Human-readable reason why the range has failed, or null.</summary>
        public string? Failure { get; set; }

        public bool Serves(ChunkRequest other) => request.SourceAnchor == other.SourceAnchor
            && request.Heights.Last == other.Heights.Last && request.Heights.First <= other.Heights.First;
    }
}
