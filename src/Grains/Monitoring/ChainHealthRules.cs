using System.Globalization;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;

namespace OpSync.Grains.Monitoring;

/// <summary>Health rules for a chain. Problems with the same cause are reported once.</summary>
internal static class ChainHealthRules
{
    /// <summary>How long a failed range is reported.</summary>
    private static readonly TimeSpan FailureShown = TimeSpan.FromHours(1);

    /// <summary>Grace period for a stall: a new or busy peer serves blocks within this time.</summary>
    private static readonly TimeSpan StallGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>Maximum expected delay between a block's timestamp and its arrival.</summary>
    private static readonly TimeSpan PropagationDelayMax = TimeSpan.FromSeconds(4);

    /// <summary>Grace period for a trusted source: after a restart, it responds within this time of its last response.</summary>
    private static readonly TimeSpan SourceOutageGracePeriod = TimeSpan.FromMinutes(1);

    private const double DaysLeftMin = 7;

    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, DateTimeOffset now)
    {
        if (snapshot is not { Chain: { } chain, Heads: { } heads })
        {
            string reason = snapshot.Store?.Problem ?? "The log says why.";
            return [new HealthFinding(Conditions.Unreadable, $"It cannot be asked how it stands. {reason}")];
        }

        // Clock skew makes new blocks appear late, and an unresponsive trusted source hides them.
        bool hasClockSkew = heads.ClockProblem is not null;
        HealthFinding? tip = hasClockSkew ? null : CheckTip(snapshot, chain, heads);
        bool needsPeers = snapshot.Ranges.Any(static r => r.State == RangeState.Running);
        HealthFinding? peers = needsPeers && chain.UsablePeerIds.Length == 0 && tip?.Condition != Conditions.ChainSilent
            ? new HealthFinding(
                Conditions.NoPeers, $"Blocks are wanted, and nobody can be asked. {ExplainNoPeers(chain)}")
            : null;

        // Skip internal ranges: their problems are reported by the tip check.
        RangeReport[] userRanges = [.. snapshot.Ranges.Where(r => chain.InternalRangeIds?.Contains(r.RangeId) != true)];
        HealthFinding?[] all =
        [
            CheckStore(snapshot.Store),
            heads.ClockProblem is { } clock ? new HealthFinding(Conditions.ClockOff, clock) { Advice = null } : null,
            heads.Dispute is { } dispute
                ? new HealthFinding(Conditions.SourcesDiffer, dispute) { Advice = null, GracePeriod = TimeSpan.Zero } : null,
            .. CheckSources(heads, isReported: tip?.Condition == Conditions.ChainSilent && heads.Signer is null),
            tip,
            peers,
            CheckStalledRanges(userRanges, isExplained: peers is not null),
            .. userRanges.Select(r => CheckFailedRange(r, now)),
            .. snapshot.States.Select(s => CheckStateSync(s, now)),
            .. CheckPeers(chain, isReported: peers is not null || tip?.Condition == Conditions.ChainSilent),
        ];
        return all.OfType<HealthFinding>();
    }

    private static HealthFinding? CheckTip(ChainSnapshot snapshot, ChainReport chain, HeadsReport heads)
    {
        switch (heads.State)
        {
            case FollowState.Off when snapshot.Nodes.Count > 0:
            case FollowState.Waiting:
                return new HealthFinding(Conditions.TipUnknown, heads.Text)
                {
                    GracePeriod = StallGracePeriod,
                    IsDelay = true,
                    Advice = null,
                };
            case FollowState.Behind when heads.Missing > 0:
                RangeReport? filling = snapshot.Ranges.FirstOrDefault(
                    static r => r is { State: RangeState.Running, BlocksPerSecond: > 0 });
                return filling is null
                    ? new HealthFinding(Conditions.ChainBehind, heads.Text)
                    {
                        GracePeriod = StallGracePeriod,
                        IsDelay = true
                    }
                    : new HealthFinding(Conditions.ChainCatchingUp, string.Create(
                        CultureInfo.InvariantCulture,
                        $"It catches up: {heads.Missing:N0} blocks to go, {filling.BlocksPerSecond:N0} a second."))
                    { Advice = null };
            case FollowState.Behind or FollowState.CaughtUp:
                string cause = chain.UsablePeerIds.Length == 0 ? " " + ExplainNoPeers(chain) : "";
                return new HealthFinding(Conditions.ChainSilent, heads.Text + cause) { Advice = null };
            case FollowState.Live when heads.Unsafe is { } newest
                && newest.Since - snapshot.Spec.TimeOf(newest.Id.Number) is var late && late > PropagationDelayMax:
                return new HealthFinding(Conditions.BlocksLate, string.Create(
                    CultureInfo.InvariantCulture,
                    $"New blocks come {late.TotalSeconds:0} s late. The sequencer or the way from it is slow, not the nodes."))
                {
                    GracePeriod = StallGracePeriod,
                };
            default:
                return null;
        }
    }

    /// <summary>Reports trusted sources with the same problem in one finding.</summary>
    /// <param name="isReported">
    /// True if the sources are the only origin of new blocks and none arrive. The tip finding then already gives the reason.
    /// </param>
    private static IEnumerable<HealthFinding> CheckSources(HeadsReport heads, bool isReported)
    {
        if (isReported && heads.Source?.Problem is not null) return [];
        if (heads.Sources is []) return heads.Source?.Problem is { } silent   // older silos report only the combined status
            ? [new HealthFinding(Conditions.SourceSilent, Sentence(silent))] : [];
        bool areAllUnresponsive = heads.Sources.All(static s => s.Trouble == "sourceSilent");
        return heads.Sources.Where(static s => s.Trouble is not null).GroupBy(static s => s.Trouble!).Select(g =>
        {
            HealthFinding found = new(
                Conditions.Find(g.Key) ?? Conditions.SourceStopped,   // a newer silo may report a code that is unknown here
                string.Join(" ", g.Select(static s => $"{s.Host}: {Sentence(s.Problem!)}")))
            {
                Advice = g.Key != "sourceSilent" ? null
                    : !areAllUnresponsive ? "The other sources decide alone what is safe and final. Start it, or take it out."
                    : (heads.Signer is null ? "No" : "New blocks go on, but no")
                        + " block becomes safe or final meanwhile. Start it, or name a second source.",
            };

            // The outage started at the last response, not when it was detected.
            DateTimeOffset? since = g.Min(static s => s.SilentSince);
            return since is null ? found : found with { Since = since, GracePeriod = SourceOutageGracePeriod };
        });
    }

    private static HealthFinding? CheckStore(StoreReport? store) => store switch
    {
        { Problem: { } problem } =>
            new HealthFinding(Conditions.StoreFull, problem) { Advice = null, GracePeriod = TimeSpan.Zero },
        { DaysLeft: < DaysLeftMin and var days } => new HealthFinding(
            Conditions.DiskFills,
            $"The disk is full in {(days < 1 ? "less than a day" : days < 2 ? "a day" : $"{(int)days} days")}, at the chain's "
                + "pace.")
        {
            IsUrgent = days < 1,
        },
        _ => null,
    };

    /// <summary>Ranges usually stall for the same reason, so they are reported once, with one range as the example.</summary>
    private static HealthFinding? CheckStalledRanges(IReadOnlyList<RangeReport> ranges, bool isExplained)
    {
        RangeReport[] stalled = [.. ranges.Where(r => r.IsStalled
            && r.Stall is not (StallReason.WaitingForOtherRange or StallReason.Paused)
            && !(isExplained && r.Stall == StallReason.NoPeers))];
        if (stalled.Length == 0) return null;
        RangeReport one = stalled.GroupBy(static r => r.Stall).MaxBy(static g => g.Count())!.First();
        string what = stalled.Length == 1
            ? $"The range of {FormatBlocks(one)} gets none." : $"{stalled.Length} ranges get no blocks.";
        return new HealthFinding(Conditions.RangeStalled, $"{what} {one.StallText}")
        {
            Range = one.Id,
            GracePeriod = StallGracePeriod,
            IsDelay = true,
        };
    }

    private static HealthFinding? CheckFailedRange(RangeReport range, DateTimeOffset now)
    {
        bool hasFailed = range.State is RangeState.AnchorMismatch or RangeState.DoesNotAttach or RangeState.DeadlinePassed;
        return hasFailed && range.Ended > now - FailureShown
            ? new HealthFinding(
                Conditions.RangeFailed, $"The range of {FormatBlocks(range)} has failed. {range.StallText}")
            {
                Range = range.Id,
                Since = range.Ended,
                GracePeriod = TimeSpan.Zero,
            }
            : null;
    }

    private static string FormatBlocks(RangeReport range) =>
        string.Create(CultureInfo.InvariantCulture, $"blocks {range.First:N0} to {range.Last:N0}");

    private static HealthFinding? CheckStateSync(StateReport state, DateTimeOffset now)
    {
        string which = $"The state of block {state.Number}";
        if (state is { State: StateSyncState.Running, ItemsPerSecond: 0, Note: { } reason })
        {
            return new HealthFinding(Conditions.StateStalled, $"{which} does not come. {reason}")
            {
                GracePeriod = StallGracePeriod,
            };
        }

        return state.State == StateSyncState.Failed && state.Ended > now - FailureShown
            ? new HealthFinding(Conditions.StateFailed, $"{which} could not be fetched. {state.Note}")
            {
                Since = state.Ended,
                GracePeriod = TimeSpan.Zero,
            }
            : null;
    }

    /// <summary>Reports unusable peers that the operator configured. Public peers are expected to come and go.</summary>
    private static IEnumerable<HealthFinding> CheckPeers(ChainReport chain, bool isReported) => isReported ? []
        : (chain.PeerProblems ?? []).Where(static t => t.IsOperators).Select(static t =>
            new HealthFinding(Conditions.PeerUnreachable, $"Peer {t.PeerId} {t.Problem}.")
            {
                Peer = t.PeerId,
                GracePeriod = StallGracePeriod,
                Advice = $"'opsync peers show {t.PeerId}' says more.",
            });

    private static string ExplainNoPeers(ChainReport chain)
    {
        if (chain.PeerIds.Length == 0) return "No peer is known: name one with 'opsync peers add ADDRESS'.";
        string named = string.Join("; ", (chain.PeerProblems ?? []).Select(static t => $"{t.PeerId} {t.Problem}"));
        return chain.PeerIds.Length == 1 ? $"The only peer cannot be asked: {named}."
            : $"None of its {chain.PeerIds.Length} peers can be asked: {named}.";
    }

    private static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";
}
