using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Builds a range's reports from its document, its core, and the bytes and conflicts of this activation.</summary>
/// <param name="silo">Name of this silo; null outside a cluster.</param>
internal sealed class RangeReporter(string? silo, TimeProvider time, ILogger log)
{
    private const int ConflictsMax = 16;

    private const string AwaitsPruningText =
        "Blocks at these heights are about to be pruned. The range fetches them afterward, so that they stay readable.";

    private readonly List<HashConflict> _conflicts = [];
    private RunnerFigures? _final;

    public long BytesReceived { get; set; }

    /// <inheritdoc cref="RangeContext.AwaitedStall"/>
    public string? AwaitedStall { get; set; }

    public PrunedBlockCounter Pruned { get; } = new(time, e => SharedLog.CallFailed(log, "store", e));

    public void RecordConflict(HashConflict found, string rangeId, bool isInternal)
    {
        // Another branch in the store is a single conflict, however many heights it affects.
        if (found.IsWithStore && _conflicts.Exists(static c => c.IsWithStore)) return;
        // While the trusted source diverges, every new internal range finds the same conflict. The chain's status reports it
        // once.
        if (!isInternal) Log.HashConflictFound(log, rangeId, found.Number, found.Expected, found.Source, found.Found);
        if (_conflicts.Count == ConflictsMax) _conflicts.RemoveAt(0);
        _conflicts.Add(found);
    }

    /// <summary>Copies the totals of an ended range to its document, for the reports of later activations.</summary>
    public void RecordTotals(RangeDocument document, RangeStatus? end, int priority)
    {
        document.Stored = end?.Stored ?? 0;
        document.Shares = [.. (end?.Shares ?? []).Select(RangeDocument.ShareEntry.From)];
        document.Contradictions = [.. _conflicts];
        document.Priority = priority;
        document.Bytes = BytesReceived;
    }

    /// <summary>Keeps the figures of an ended range for this activation's reports, so that its runner can be released.</summary>
    public void KeepFinalProgress(RangeRunner runner, HeaderDownloader? headers)
    {
        RunnerFigures last = RunnerFigures.Of(runner, headers);
        _final = last with { Status = last.Status with { BlocksPerSecond = 0, SmoothedBlocksPerSecond = 0, BytesPerSecond = 0 } };
    }

    /// <summary>Adds the progress of this activation to a persisted report.</summary>
    public RangeReport AddProgress(RangeReport persisted, bool awaitsPruning, RangeRunner? runner, HeaderDownloader? headers)
    {
        bool isOpen = persisted.State is RangeState.Running or RangeState.Paused;
        bool isPaused = persisted.State == RangeState.Paused;
        if (isOpen) persisted = persisted with { Silo = silo };
        if (isPaused) persisted = persisted with { Stall = StallReason.Paused, StallText = Describe(persisted.PausedBy) };
        if (awaitsPruning && persisted.State == RangeState.Running)
            return persisted with { Stall = StallReason.WaitingForPruning, StallText = AwaitsPruningText };
        RunnerFigures? progress = runner is null ? _final : RunnerFigures.Of(runner, headers);
        if (progress is not { Status: var status }) return persisted;
        (ulong quarantined, ulong requested) = progress.Pending;
        return persisted with
        {
            QuarantinedHeights = quarantined,
            RequestedHeights = requested,
            Stored = status.Stored,
            ToAnchor = isOpen && status.AnchorNumber > status.Range.Last
                ? new AnchorLinkReport { First = status.Range.Last + 1, Last = status.AnchorNumber, Stored = status.StoredAbove }
                : null,
            Bytes = BytesReceived,
            Cursor = status.Cursor,
            InFlight = status.InFlight,
            Quarantined = status.Quarantined,
            Stall = status.Stall,
            StallText = isPaused || persisted.State.HasEnded() ? persisted.StallText : DescribeStall(status),
            IsDisputed = status.IsDisputed,
            IsRetrying = status.IsRetrying,
            Missing = [.. status.Missing],
            Contradictions = [.. _conflicts],
            RecentBlocksPerSecond = status.BlocksPerSecond,
            SmoothedBlocksPerSecond = status.SmoothedBlocksPerSecond,
            BytesPerSecond = status.BytesPerSecond,
            TimeLeftLow = status.TimeLeft.Low,
            TimeLeftHigh = status.TimeLeft.High,
            TimeLeftUnknown = status.TimeLeft.Unknown ?? "",
            Shares = [.. status.Shares.Select(s => isOpen ? s : s with { Silo = null })],
            Requests = status.Requests,
            Copies = status.Hedges,
            Priority = progress.Priority,
            HeadersLinked = progress.HeadersLinked,
        };
    }

    /// <summary>Returns the report of a range that this activation has not run.</summary>
    public static RangeReport BuildPersisted(ulong chainId, string rangeId, RangeDocument document, RangeState written)
    {
        Hash32? lastHash = document.AnchorNumber == document.Last ? document.AnchorHash : document.LastHash;
        return new RangeReport
        {
            ChainId = chainId,
            RangeId = rangeId,
            First = document.First,
            Last = document.Last,
            State = written,
            Stored = written == RangeState.Complete ? document.Last - document.First + 1 : document.Stored,
            Bytes = document.Bytes,
            Stall = written == RangeState.DeadlinePassed ? StallReason.DeadlinePassed : StallReason.None,
            StallText = written.HasEnded() ? document.EndText : "",
            Contradictions = [.. document.Contradictions],
            Shares = [.. document.Shares.Select(static s => s.ToShare())],
            PostedBy = document.PostedBy is [] ? null : document.PostedBy,
            PausedBy = written == RangeState.Paused ? document.PausedBy : null,
            Deadline = document.Deadline,
            Began = document.Began,
            Ended = document.Ended,
            ReadableUntil = written == RangeState.Complete ? document.ReadableUntil : null,
            Priority = document.Priority,
            HasChainRank = document.HasChainRank(),
            VisibleToAll = document.HasChainRank(),
            Advice = document.HasChainRank() || document.IsInternal ? null : ExplainReading(chainId, rangeId, document),
            LastBlock = !document.HasChainRank() && lastHash is { } hash ? new BlockId(document.Last, hash) : null,
        };
    }

    private string DescribeStall(RangeStatus status) =>
        status.Stall == StallReason.WaitingForOtherRange && AwaitedStall is { } why
            ? $"{status.StallText} That download is stalled: {why}" : status.StallText;

    private static string Describe(RangePause? pause) => pause switch
    {
        null => "Paused.",
        { IsAdministrator: true, Name: "" } => "Paused by an administrator. Only an administrator can resume it.",
        { IsAdministrator: true } => $"Paused by the administrator '{pause.Name}'. Only an administrator can resume it.",
        { Name: "" } => "Paused by its owner.",
        _ => $"Paused by its owner '{pause.Name}'.",
    };

    private static string ExplainReading(ulong chainId, string rangeId, RangeDocument document) =>
        "The anchor has a caller's rank, so these blocks are readable only through this range: "
        + $"/v1/chains/{chainId}/blocks?from={document.First}&range={RangeName.Format(chainId, rangeId)}. "
        + "To make them visible to all, post the range with an admin token and an anchor that you trust: "
        + $"--anchor {document.Last}:HASH.";

    private sealed record RunnerFigures(RangeStatus Status, (ulong, ulong) Pending, int Priority, long HeadersLinked)
    {
        public static RunnerFigures Of(RangeRunner runner, HeaderDownloader? headers) =>
            new(runner.Status, runner.CountPending(), runner.Priority, headers?.Linked ?? 0);
    }
}
