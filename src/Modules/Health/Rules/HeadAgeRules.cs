using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Health.Rules;

/// <summary>
/// Warns when a block waits too long for its batch, or for finality. Blocks whose batches do not reach L1 within the sequencing
/// window are reorged out.
/// </summary>
/// <remarks>Waits are measured with the tip's timestamp and not the clock: a halted chain has its own incident.</remarks>
/// <param name="stored">The stored observations by chain ID, which each evaluation updates.</param>
internal sealed class HeadAgeRules(Dictionary<ulong, HeadProgress> stored, Action? onChanged = null)
{
    /// <summary>Fraction of the window without a batch for a warning: 6.6 h of 12 h. Standard chains allow 6 h.</summary>
    private const double BatchWarningShare = 0.55;

    /// <summary>On a chain with longer batches, the warning waits for this multiple of their length.</summary>
    private const double BatchTolerance = 1.1;

    /// <summary>Fraction of the window for which a block may be safe without a warning: 4.8 h. Interop can take 3 h.</summary>
    private const double FinalityWarningShare = 0.4;

    /// <summary>Fraction of the window after which either wait is critical: 9 h.</summary>
    private const double CriticalShare = 0.75;

    /// <summary>
    /// A head that gains this fraction of the window, 10 minutes of 12 h, within the same time is catching up, as it does after
    /// the first start of a trusted source. A slower one is stalled or has a backlog.
    /// </summary>
    private const double GainShare = 1.0 / 72;

    /// <summary>Limit of that time on chains with longer windows, because each restart begins it again.</summary>
    private const double GainSecondsMax = 600;

    private const string FaultySourcesText = "No trusted source is working, so OpSync cannot tell whether batches reach L1. "
        + "Repair the sources, starting with their L1 and beacon endpoints, and compare the heads with an independent node.";

    /// <summary>For each head above the warning threshold: its wait when it last gained, and when that was.</summary>
    private readonly Dictionary<(ulong Chain, string Code), (double Wait, TimeSpan At)> _gains = [];
    private readonly Dictionary<ulong, BatchLengthEstimator> _batches = [];

    /// <param name="clock">Monotonic time.</param>
    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (snapshot.Heads is not { Unsafe: { } tip } heads) return [];
        if (heads is { Safe: null, FinalityWait: null, IsAwaitingBatch: false }) return [];   // no trusted source
        ChainSpec chain = snapshot.Spec;
        ulong tipTime = chain.TimestampOf(tip.Id.Number);
        HeadProgress progress = Observe(chain, heads, tipTime);
        double gain = Math.Min(GainSecondsMax, GainShare * ToSeconds(chain.BatchWindow, progress));
        bool isKnown = !HasSourceIncident(heads, tip);
        bool areSourcesFaulty = heads.Sources.Length > 0 && heads.Sources.All(static s => s.Trouble is not null);
        string? sourceCause = areSourcesFaulty ? FaultySourcesText : null;
        HealthFinding? safety = ToFinding(Conditions.SafeHeadStalled, CheckBatch(chain, heads, tipTime, progress), isKnown);
        HealthFinding? finality = ToFinding(
            Conditions.FinalityStalled, CheckFinality(chain, heads, tipTime, progress), isKnown && safety is null);
        string? cause = heads.FinalityWait ?? (heads.IsAwaitingBatch ? heads.FinalityNotice : null);
        return new[] { WithCause(safety, sourceCause), WithCause(finality, cause ?? sourceCause) }.OfType<HealthFinding>();

        HealthFinding? ToFinding(Condition condition, OverdueWait? wait, bool mayOpen)
        {
            bool wasOverdue = _gains.Remove((chain.ChainId, condition.Code), out (double Wait, TimeSpan At) last);
            if (wait is null) return null;
            if (!wasOverdue || !mayOpen || wait.Seconds <= last.Wait - gain) last = (wait.Seconds, clock);
            _gains.Add((chain.ChainId, condition.Code), last);

            // Faulty sources have their own warning, but only this incident becomes critical near the end of the window.
            bool isDue = (clock - last.At).TotalSeconds > gain && (wait.IsCritical || !areSourcesFaulty);
            return new HealthFinding(condition, wait.Text)
            {
                IsUrgent = wait.IsCritical,
                IsDelay = true,
                GracePeriod = isDue ? TimeSpan.Zero : HealthFinding.KeepOpenOnly,
            };
        }
    }

    private HeadProgress Observe(ChainSpec chain, HeadsReport heads, ulong tipTime)
    {
        HeadProgress before = stored.GetValueOrDefault(chain.ChainId) ?? new HeadProgress();
        HeadProgress progress = before;
        Head?[] all = [heads.Safe, heads.Unsafe, heads.Finalized];
        if (Array.Find(all, h => h?.Block.L1Origin?.Number > chain.L1Genesis.Number) is { } head)
            progress = progress with { L1BlockSeconds = Math.Round(SequencingWindows.L1BlockSeconds(chain, head.Block), 2) };

        double window = ToSeconds(chain.BatchWindow, progress);
        if (heads.Safe is { } safe)
        {
            _batches.TryAdd(chain.ChainId, new BatchLengthEstimator());
            ulong safeTime = chain.TimestampOf(safe.Id.Number);
            int? percent = _batches[chain.ChainId].Observe(safeTime, tipTime, window, before.BatchPercent);
            progress = progress with { BatchPercent = percent };
        }

        SafeHeadSample current = new(heads.Safe?.Id.Number ?? 0, tipTime);
        progress = progress.WithHeads(current, heads.Finalized?.Id.Number, GainShare * window);
        stored[chain.ChainId] = progress;
        if (progress != before) onChanged?.Invoke();
        return progress;
    }

    private static OverdueWait? CheckBatch(ChainSpec chain, HeadsReport heads, ulong tipTime, HeadProgress progress)
    {
        if (heads.Safe is not { } safe) return null;
        double window = ToSeconds(chain.BatchWindow, progress);
        double wait = (double)tipTime - chain.TimestampOf(safe.Id.Number);

        // Until a batch has been observed, the chain may be one that uses almost the whole window.
        double usualShare = progress.BatchPercent / 100.0 ?? 1;
        if (wait <= Math.Clamp(BatchTolerance * usualShare, BatchWarningShare, CriticalShare) * window) return null;
        return new OverdueWait(wait, wait > CriticalShare * window, string.Create(
            CultureInfo.InvariantCulture,
            $"The safe head, block {safe.Id.Number:N0}, is {Format(wait)} behind the tip. "
                + $"The sequencing window is {Format(window)}."));
    }

    private static OverdueWait? CheckFinality(ChainSpec chain, HeadsReport heads, ulong tipTime, HeadProgress progress)
    {
        if (progress.Unfinalized is not [var oldest, ..]) return null;
        double window = ToSeconds(chain.BatchWindow, progress);
        double wait = (double)tipTime - oldest.TipTime;
        double allowance = heads.IsAwaitingBatch ? window : 0;
        if (heads.IsAwaitingConfirmation)
        {
            // The time until the next batch does not count, also while L1 finalizes that batch.
            ulong batchTime = progress.Unfinalized.Where(s => s.Number > heads.ClaimedFinalized?.Number)
                .Select(static s => s.TipTime).FirstOrDefault(tipTime);
            allowance = Math.Min(window, (double)batchTime - oldest.TipTime);
        }

        string text = "The chain has no finalized head yet.";
        if (heads is { Finalized.Id.Number: var finalized, Safe.Id.Number: var safe })
        {
            // The wait may have begun before the first observation. Two batches, of at most a window each, may be unfinalized.
            double distance = (chain.TimeOf(safe) - chain.TimeOf(finalized)).TotalSeconds;
            wait = Math.Max(wait, distance - (2 * window));
            allowance += ToSeconds(chain.AltDaWindow, progress);
            text = string.Create(
                CultureInfo.InvariantCulture,
                $"Block {finalized + 1:N0} has been safe for at least {Format(wait)}, but is not finalized.");
        }

        double share = (wait - allowance) / window;
        return share > FinalityWarningShare ? new OverdueWait(wait, share > CriticalShare, text) : null;
    }

    private static double ToSeconds(ulong l1Blocks, HeadProgress progress) =>
        l1Blocks * (progress.L1BlockSeconds ?? SequencingWindows.EthereumBlockSeconds);

    /// <summary>A failed, disputed or outdated source also holds these heads, and has its own incident.</summary>
    private static bool HasSourceIncident(HeadsReport heads, Head tip) => heads.Dispute is not null
        || heads.Source?.Problem is not null || heads.Sources.Any(s => s.HardforkTime <= tip.Block.Timestamp);

    /// <summary>A known cause includes its remedy, which replaces the general advice.</summary>
    private static HealthFinding? WithCause(HealthFinding? finding, string? cause) =>
        finding is null || cause is null ? finding : finding with { Text = $"{finding.Text} {cause}", Advice = null };

    private static string Format(double seconds) => seconds < 3_600
        ? string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min")
        : string.Create(CultureInfo.InvariantCulture, $"{seconds / 3_600:0.#} h");

    private sealed record OverdueWait(double Seconds, bool IsCritical, string Text);
}
