using System.Numerics;

namespace OpSync.Sync.Peers;

/// <summary>The limits of an RPC endpoint, a node of the fleet or a devp2p peer, which all of its calls share.</summary>
/// <remarks>
/// <code>
/// tokens    calls per second            <see cref="TokenBucket"/>, at the rate found by <see cref="QuotaEstimator"/>
/// window    response bytes in flight    <see cref="CallWindow"/>
/// </code>
/// </remarks>
internal sealed class ExecutionRateController : RateController
{
    /// <summary>Batches per second under a rate limit. They are few, because some providers count requests.</summary>
    private const int BatchesPerSecond = 4;

    /// <summary>The window is sent as this many batches, because a client executes the calls of one batch in sequence.</summary>
    private const int BatchesPerWindow = 4;

    /// <summary>Weight of one block in the average size.</summary>
    private const double SizeWeight = 1.0 / 8;

    /// <summary>Calls that were not admitted are repaid for at most this time.</summary>
    private static readonly TimeSpan DebtMax = TimeSpan.FromSeconds(5);

    /// <summary>A client finishes the work of an abandoned call, so this is well above the window's target latency.</summary>
    private static readonly TimeSpan TimeoutMin = TimeSpan.FromSeconds(4);

    private readonly QuotaEstimator _quota;
    private readonly CallWindow _window;
    private double _blockBytes;
    private int _unreported;   // admitted calls that are not in a SentBatch yet

    public ExecutionRateController(PeerPolicyOptions options, PeerState? restored, DateTimeOffset wall, TimeSpan now)
        : base(options.Rate, options.Burst, restored, wall, now)
    {
        _quota = new QuotaEstimator(options, Bucket, now);
        _window = new CallWindow(options.InFlightStart, options.InFlightMax);
    }

    /// <inheritdoc cref="QuotaEstimator.Limit"/>
    public double? Limit => _quota.Limit;

    public override int InFlightMax => (int)Math.Ceiling(_window.Slots / SlotsPerCall(null));

    /// <summary>Follows the window, so that a range alone is never refused. It is rounded, so it rarely changes.</summary>
    public override int InFlightCeiling
    {
        get
        {
            int step = Math.Max(1, (1 << BitOperations.Log2((uint)InFlightMax)) / 4);
            return InFlightMax / step * step;
        }
    }

    public override ReplyTimeout Timeout =>
        Timeouts.Current.Latency < TimeoutMin ? Timeouts.Current with { Latency = TimeoutMin } : Timeouts.Current;

    /// <summary>Returns the time for which the endpoint must get no calls, after it has rejected some.</summary>
    public TimeSpan PauseLeft(TimeSpan now) => _quota.PauseLeft(now);

    /// <summary>Returns the maximum number of admitted calls that one batch should have.</summary>
    public int BatchMaxOf(int? responseBytes) => Limit is not null
        ? int.MaxValue
        : (int)Math.Ceiling(_window.Slots / BatchesPerWindow / SlotsPerCall(responseBytes));

    public override int CountFreeSlots(SourceLoad load, int? responseBytes, TimeSpan now)
    {
        if (_quota.RejectsEverything) return load is { Blocks: 0, Calls: 0 } ? 1 : 0;
        return _window.CountFree(SlotsOf(load), SlotsPerCall(responseBytes), now);
    }

    public override TimeSpan WaitForNext(int wanted, TimeSpan now) =>
        Bucket.WaitFor((int)Math.Clamp(Math.Min(wanted, Bucket.Rate / BatchesPerSecond), 1, (Bucket.Burst + 1) / 2), now);

    public override void Take(int count, SourceLoad load, int? responseBytes, TimeSpan now)
    {
        base.Take(count, load, responseBytes, now);
        _unreported += count;
        _quota.OnAdmitted(now);
        _window.OnAdmitted(SlotsOf(load) + (count * SlotsPerCall(responseBytes)));
    }

    /// <summary>Learns from the sent batches, charges the calls beyond the admitted ones, and refunds unsent ones.</summary>
    /// <param name="load">Must have been read before the batches were taken.</param>
    public void Settle(ReadOnlySpan<SentBatch> batches, SourceLoad load, TimeSpan now)
    {
        foreach (SentBatch batch in batches)
        {
            _unreported -= batch.Calls;
            if (!batch.HasFailed) _quota.OnResponse(batch, now);
        }

        int open = load.Blocks + load.Calls;
        if (_unreported < 0) Bucket.Owe(-_unreported, now, debtMax: Bucket.Rate * DebtMax.TotalSeconds);
        else if (_unreported > open) Bucket.Refund(_unreported - open, now);
        _unreported = Math.Clamp(_unreported, 0, open);
    }

    /// <summary>Does nothing, because <see cref="Settle"/> finds the calls that were not sent.</summary>
    public override void Refund(TimeSpan now)
    {
    }

    /// <summary>Handles the end of calls that were not for blocks.</summary>
    /// <param name="slots">The slots that they took.</param>
    /// <param name="isNewBlock">True if the source had the data in memory, so that all other calls would appear late.</param>
    public void OnCallsEnded(FetchOutcome outcome, double slots, TimeSpan elapsed, bool isNewBlock, TimeSpan now)
    {
        if (outcome == FetchOutcome.Good && isNewBlock) _window.OnAlive(now);
        else if (outcome == FetchOutcome.Good) _window.OnResponse(slots, elapsed, now);
        else if (outcome == FetchOutcome.Timeout) _window.OnTimeout(elapsed, now);
        else if (outcome == FetchOutcome.OurFault) _window.Halve(now);   // the responses did not fit in memory
    }

    public override void OnBlock(int bytes, TimeSpan elapsed, TimeSpan now)
    {
        _blockBytes += (bytes - _blockBytes) * (_blockBytes == 0 ? 1 : SizeWeight);
        if (elapsed > TimeSpan.Zero) _window.OnResponse(SlotsPerCall(null), elapsed, now);
    }

    public override void OnMisbehavior(TimeSpan now) => _window.Halve(now);

    public override void OnRefused(TimeSpan now) => _window.Halve(now);

    public override void OnTimeout(TimeSpan elapsed, TimeSpan now, bool respondsToOthers)
    {
        Timeouts.OnTimeout();
        _window.OnTimeout(elapsed, now);
    }

    private double SlotsPerCall(int? responseBytes) => CallWindow.SlotsOf(responseBytes ?? _blockBytes);

    private double SlotsOf(SourceLoad load) => (load.Blocks * SlotsPerCall(null)) + load.Slots;
}
