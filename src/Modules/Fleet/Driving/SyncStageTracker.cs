using System.Globalization;
using System.Text.RegularExpressions;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>Tracks whether a client's sync stages reach new highs, for the status. No driver's decision depends on it.</summary>
/// <remarks>A client that unwinds and repeats the same blocks, or crashes and starts over, moves without progress.</remarks>
internal sealed partial class SyncStageTracker
{
    /// <summary>op-reth and op-geth each report about 20.</summary>
    private const int CountersMax = 64;

    /// <summary>A stage can work for minutes without reporting. The warning is due within 10 minutes.</summary>
    private static readonly TimeSpan ProgressLifetime = TimeSpan.FromMinutes(9);

    /// <summary>The highs outlast polls without stages for this long. Kubernetes delays a restart by up to 5 minutes.</summary>
    private static readonly TimeSpan AbsenceMax = TimeSpan.FromMinutes(15);

    /// <summary>Interruptions of the stages that are this far apart are no crash loop.</summary>
    private static readonly TimeSpan LoopPeriodMax = TimeSpan.FromHours(1);

    private ulong[]? _highs;   // null outside a sync
    private Instant _raisedAt;
    private Instant _reportedAt;
    private Instant? _absentAt;
    private bool _isReported;   // by the last poll
    private bool _hasStartedOver;

    /// <summary>False while the stages are as they appeared. op-reth lists them after every start, even if it is idle.</summary>
    public bool HasRisen { get; private set; }

    /// <summary>True if the client reports sync stages, and they have first appeared or reached a new high recently.</summary>
    public bool IsAdvancing(Instant now) => _isReported && now - _raisedAt < ProgressLifetime;

    /// <param name="stages">The <see cref="NodeHeads.Progress"/> of a poll.</param>
    /// <param name="wasUnavailable">True if the client was unreachable since the previous poll.</param>
    /// <param name="isAtTip">True if the client is known to be at the tip.</param>
    public void OnPolled(string? stages, bool wasUnavailable, Instant now, bool isAtTip = false)
    {
        bool wasReported = _isReported;
        _isReported = stages is not null;
        if (stages is null)
        {
            // op-geth reports no stages just after a restart, and eth_syncing can fail.
            if (isAtTip || now - _reportedAt >= AbsenceMax) _highs = null;
            if (_absentAt is not { } last || now - last >= LoopPeriodMax) _hasStartedOver = false;
            _absentAt = now;
            HasRisen = false;
            return;
        }

        ulong[] counters = [.. Counter().Matches(stages).Take(CountersMax).Select(Parse)];
        _reportedAt = now;

        // A client that returns with lower stages may have a new database. If that happens again, it is in a crash loop.
        bool mayStartOver = (wasUnavailable || !wasReported) && !_hasStartedOver;
        if (_highs is null || (mayStartOver && counters.Zip(_highs).Any(static c => c.First < c.Second)))
        {
            _hasStartedOver = _highs is not null;
            _highs = counters;
            _raisedAt = now;
        }

        if (_highs.Length < counters.Length) Array.Resize(ref _highs, counters.Length);
        for (int i = 0; i < counters.Length; i++)
        {
            if (counters[i] <= _highs[i]) continue;
            _highs[i] = counters[i];
            _raisedAt = now;
            HasRisen = wasReported;
        }
    }

    private static ulong Parse(Match counter) => counter.ValueSpan.StartsWith("0x", StringComparison.Ordinal)
        ? ulong.Parse(counter.ValueSpan[2..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
        : ulong.Parse(counter.ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex("0x[0-9a-fA-F]{1,16}|[0-9]{1,19}")]
    private static partial Regex Counter();
}
