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

    private ulong[]? _highs;   // null while the client reports no stages
    private Instant _raisedAt;
    private bool _hasStartedOver;

    /// <summary>False while the stages are as first seen. op-reth lists them after every start, even if it is idle.</summary>
    public bool HasRisen { get; private set; }

    /// <summary>True if the client reports sync stages, and they have appeared or reached a new high recently.</summary>
    public bool IsAdvancing(Instant now) => _highs is not null && now - _raisedAt < ProgressLifetime;

    /// <param name="stages">The <see cref="NodeHeads.Progress"/> of a poll.</param>
    /// <param name="wasUnavailable">True if the client was unreachable since the previous poll.</param>
    public void OnPolled(string? stages, bool wasUnavailable, Instant now)
    {
        ulong[]? counters = stages is null ? null : [.. Counter().Matches(stages).Take(CountersMax).Select(Parse)];
        if (counters is null || _highs is null)
        {
            _highs = counters;
            _raisedAt = now;
            _hasStartedOver = false;
            HasRisen = false;
            return;
        }

        // A client that returns with lower stages may have a new database. If that happens again, it is in a crash loop.
        if (wasUnavailable && !_hasStartedOver && counters.Zip(_highs).Any(static c => c.First < c.Second))
        {
            _hasStartedOver = true;
            _highs = counters;
        }

        if (_highs.Length < counters.Length) Array.Resize(ref _highs, counters.Length);
        for (int i = 0; i < counters.Length; i++)
        {
            if (counters[i] <= _highs[i]) continue;
            _highs[i] = counters[i];
            _raisedAt = now;
            HasRisen = true;
        }
    }

    private static ulong Parse(Match counter) => counter.ValueSpan.StartsWith("0x", StringComparison.Ordinal)
        ? ulong.Parse(counter.ValueSpan[2..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
        : ulong.Parse(counter.ValueSpan, CultureInfo.InvariantCulture);

    [GeneratedRegex("0x[0-9a-fA-F]{1,16}|[0-9]{1,19}")]
    private static partial Regex Counter();
}
