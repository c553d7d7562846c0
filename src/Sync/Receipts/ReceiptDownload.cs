using OpSync.Codec.Primitives;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Receipts;

/// <summary>Decides from which source the receipts of some blocks are requested next, and why any are missing.</summary>
/// <remarks>
/// <code>
/// each source, best first ──► all received, or the bytes are used up: done
///    ▲                    ├─► a source is at its limit, or may still be executing a new block: another round
///    │                    └─► otherwise request the first missing block alone: denied by all, or unavailable
///    └── without the sources that have failed, or lack an old block
/// </code>
/// Each source's grain limits, sizes and orders the calls. Times are relative to the start of the download. Not thread-safe.
/// </remarks>
/// <param name="count">Number of blocks.</param>
/// <param name="isNew">True if clients may still be executing some of the blocks.</param>
/// <param name="isForStream">True if a stream waits for them. It cannot skip a block, and has no deadline.</param>
/// <param name="bytesMax">No request is sent once this many bytes have been received.</param>
internal sealed class ReceiptDownload(int count, bool isNew, bool isForStream, long bytesMax)
{
    /// <summary>Maximum number of errors to report.</summary>
    private const int ProblemsMax = 3;

    /// <summary>Maximum number of nodes tried per round for a new block, which none of them may have executed yet.</summary>
    private const int NewBlockNodesMax = 2;

    /// <summary>Timeout per request. A healthy client needs a few milliseconds.</summary>
    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4);

    /// <summary>Overall deadline, after which no further request is sent.</summary>
    public static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(12);

    /// <summary>Timeout for one block after an earlier timeout. Its receipts may be tens of megabytes.</summary>
    private static readonly TimeSpan LargeResponseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Maximum wait for a new block to be executed. A healthy client needs less than a second.</summary>
    private static readonly TimeSpan ExecutionMax = TimeSpan.FromSeconds(4);

    /// <summary>The delays between rounds while a client is executing a block. The first is the minimum for any round.</summary>
    private static readonly Backoff RoundBackoff = new(TimeSpan.FromMilliseconds(100), TimeMax);

    private readonly bool[] _isReceived = new bool[count];
    private readonly HashSet<PeerKey> _tried = [];   // in this round
    private readonly HashSet<PeerKey> _exhausted = [];   // another round would give the same result
    private readonly HashSet<PeerKey> _triedAlone = [];   // for the first missing block
    private readonly Dictionary<PeerKey, ReceiptReply> _failures = [];   // each source's last reply, if it had no receipts
    private readonly HashSet<int> _oversized = [];
    private TimeSpan _limitDelay = TimeSpan.MaxValue;   // until the first source that is at its limit takes calls again
    private int _rounds;
    private long _bytes;

    /// <summary>The source that last served receipts.</summary>
    public PeerKey? Latest { get; private set; }

    /// <param name="sources">All sources of the chain, in the order of preference among those in the same condition.</param>
    public ReceiptStep Next(IReadOnlyList<ReceiptSource> sources, TimeSpan now)
    {
        int first = Array.IndexOf(_isReceived, false);
        if (first < 0 || _bytes >= bytesMax) return new ReceiptStep.End();
        if (sources is []) return new ReceiptStep.End(ReceiptsFault.NoSource);
        PeerKey[] usable =
        [
            .. sources.Where(static s => s.Condition != SourceCondition.Unavailable)
                .OrderBy(static s => s.Condition).Select(static s => s.Key),
        ];
        bool hasTime = now < TimeMax;
        if (hasTime && _triedAlone.Count == 0 && ContinueRounds(usable, now) is { } step) return step;

        // A conclusion needs every source, because the one that is unavailable may be the only archive.
        bool areAllUsable = usable.Length == sources.Count;
        if (areAllUsable && IsTooLarge(first, usable)) return new ReceiptStep.End(ReceiptsFault.TooLarge);

        // Clients lack a new block after every reorg, so only a stream's request justifies the additional calls.
        bool mayBeDenied = areAllUsable && (isForStream || !isNew) && Array.TrueForAll(usable, MayDeny);
        if (hasTime && RequestAlone(first, usable, mayBeDenied, now) is { } request) return request;

        // If the download made progress until it ran out of time, the caller continues immediately.
        if (Latest is not null && _failures.Count == 0 && !hasTime) return new ReceiptStep.End();
        bool isDenied = mayBeDenied && _triedAlone.IsSupersetOf(usable);
        return new ReceiptStep.End(isDenied ? ReceiptsFault.Denied : ReceiptsFault.Unavailable, DescribeFailures(sources));
    }

    public void OnReply(ReceiptStep.Request request, ReceiptReply reply)
    {
        PeerKey source = request.Source;
        bool isAtLimit = reply.Outcome == FetchOutcome.RateLimited;
        if (reply.IsOversized) _oversized.Add(request.Places[0]);
        if (Accept(request.Places, reply.Sizes))
        {
            // One of several nodes behind a URL may have failed before, so the source is tried again.
            Latest = source;
            _failures.Remove(source);
            _exhausted.Remove(source);
            _tried.Remove(source);
            _triedAlone.Clear();
            isAtLimit = reply.RetryAfter > TimeSpan.Zero;
            if (!isAtLimit) return;
        }
        else
        {
            _failures[source] = reply;
            bool mayBeExecuting = isNew && reply.Outcome is FetchOutcome.NotFound or FetchOutcome.NotAsked;
            if (!isAtLimit && !mayBeExecuting) _exhausted.Add(source);
        }

        _tried.Add(source);
        if (isAtLimit) _limitDelay = Min(_limitDelay, Max(reply.RetryAfter, RoundBackoff.First));
    }

    /// <returns>Null if the rounds are over.</returns>
    private ReceiptStep? ContinueRounds(PeerKey[] usable, TimeSpan now)
    {
        bool skipsNodes = isNew && _tried.Count(IsNode) >= NewBlockNodesMax;
        foreach (PeerKey source in usable)
        {
            if (_tried.Contains(source) || _exhausted.Contains(source) || (skipsNodes && IsNode(source))) continue;
            int[] missing = [.. Enumerable.Range(0, count).Where(i => !_isReceived[i])];
            return new ReceiptStep.Request(source, missing, bytesMax - _bytes, ResponseTimeout, ChecksHead: false);
        }

        if (_exhausted.IsSupersetOf(usable)) return null;
        TimeSpan execution = RoundBackoff.After(_rounds);
        TimeSpan delay = isNew && now + execution <= ExecutionMax ? Min(execution, _limitDelay) : _limitDelay;
        if (delay >= TimeMax - now) return null;
        _rounds++;
        _tried.Clear();
        _limitDelay = TimeSpan.MaxValue;
        return new ReceiptStep.Wait(delay);
    }

    /// <summary>Requests one block from the sources that may have needed more time, or from all if all may deny it.</summary>
    private ReceiptStep.Request? RequestAlone(int place, PeerKey[] usable, bool mayBeDenied, TimeSpan now)
    {
        foreach (PeerKey source in usable)
        {
            bool wasSlow = isForStream
                && _failures.GetValueOrDefault(source)?.Outcome is FetchOutcome.Timeout or FetchOutcome.OurFault;
            if (!(mayBeDenied || wasSlow) || !_triedAlone.Add(source)) continue;

            // Even the last request must end before the caller's grain call times out.
            TimeSpan limit = Min(wasSlow ? LargeResponseTimeout : ResponseTimeout, TimeMax - now + ResponseTimeout);
            return new ReceiptStep.Request(source, [place], bytesMax - _bytes, limit, ChecksHead: mayBeDenied);
        }

        return null;
    }

    /// <returns>False if the reply has no list.</returns>
    private bool Accept(int[] places, int[] sizes)
    {
        long before = _bytes;
        for (int i = 0; i < sizes.Length; i++)
        {
            _isReceived[places[i]] = sizes[i] > 0;
            _bytes += sizes[i];
        }

        return _bytes > before;
    }

    private bool MayDeny(PeerKey source) => _failures.GetValueOrDefault(source) is not { } failure
        || (_triedAlone.Contains(source) ? failure.IsDenial : Lacks(failure));

    /// <summary>An oversized response is not verified, so it is conclusive only if no other source may have the block.</summary>
    private bool IsTooLarge(int place, PeerKey[] usable) => _oversized.Contains(place)
        && Array.TrueForAll(usable, s => _failures.GetValueOrDefault(s) is not { } last || last.IsOversized || Lacks(last));

    /// <summary>Lists the sources that merely lack the receipts last, because the others are the reason for waiting.</summary>
    private string DescribeFailures(IReadOnlyList<ReceiptSource> sources)
    {
        IEnumerable<string> unavailable = sources
            .Where(s => s.Condition == SourceCondition.Unavailable && !_failures.ContainsKey(s.Key))
            .Select(static s => $"{s.Key} {(s.Problem.Length > 0 ? s.Problem : "is unavailable")}");
        IEnumerable<string> failed = _failures
            .OrderBy(static f => f.Value.Outcome == FetchOutcome.NotFound).Select(static f => $"{f.Key} {Describe(f.Value)}");
        return string.Join("; ", unavailable.Concat(failed).Take(ProblemsMax).DefaultIfEmpty("the download timed out"));
    }

    private static bool IsNode(PeerKey source) => NodeSourceKey.Is(source.Value);

    private static bool Lacks(ReceiptReply reply) => reply.Outcome is FetchOutcome.NotFound or FetchOutcome.Unsupported;

    private static string Describe(ReceiptReply reply) => reply switch
    {
        { IsOversized: true } => "returned receipts that exceed the size limit",
        { Outcome: FetchOutcome.NotFound, Problem: "" } => "does not have the receipts",
        { Outcome: FetchOutcome.NotFound } => $"does not have the receipts: {reply.Problem}",
        { Outcome: FetchOutcome.OurFault } => "could not be read: a silo is busy, or the response exceeds memoryBudgetMib",
        { Outcome: FetchOutcome.RateLimited, Problem: "" } => "is rate limited",
        { Outcome: FetchOutcome.RateLimited } => $"is at its limit: {reply.Problem}",
        { Problem.Length: > 0 } => $"failed: {reply.Problem}",
        { Outcome: FetchOutcome.NotAsked } => "is unavailable",
        { Outcome: FetchOutcome.Timeout } => "timed out",
        { Outcome: FetchOutcome.Unsupported } => "does not serve receipts",
        _ => "returned no receipts that match the block",
    };
}
