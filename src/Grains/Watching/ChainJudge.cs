using System.Globalization;
using OpSync.Contracts.Accounts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;

namespace OpSync.Grains.Watching;

/// <summary>Says what is not well with a chain. What has the same cause is said once.</summary>
internal static class ChainJudge
{
    /// <summary>A range that failed is told of for this long.</summary>
    private static readonly TimeSpan FailureShown = TimeSpan.FromHours(1);

    /// <summary>A new peer or a busy one gives blocks again within this time.</summary>
    private static readonly TimeSpan StallPatience = TimeSpan.FromMinutes(1);

    /// <summary>A block reaches everybody within this time after it was due.</summary>
    private static readonly TimeSpan OnTheWay = TimeSpan.FromSeconds(4);

    /// <summary>A source that is restarted answers again within this time of its last answer.</summary>
    private static readonly TimeSpan SilencePatience = TimeSpan.FromMinutes(1);

    private const double DaysLeftMin = 7;

    public const string RangeStalled = "rangeStalled";

    private const string ChainSilent = "chainSilent";

    public static IEnumerable<Symptom> Judge(ChainLook look, DateTimeOffset now)
    {
        if (look is not { Chain: { } chain, Heads: { } heads })
        {
            string why = look.Store?.Problem ?? "The log says why.";
            return [new Symptom("unreadable", TroubleLevel.Critical, $"It cannot be asked how it stands. {why}")];
        }

        // A clock that is off makes new blocks look late, and a silent source hides them.
        bool isClockOff = heads.ClockProblem is not null;
        Symptom? tip = isClockOff ? null : OfTip(look, chain, heads);
        bool isAsked = look.Ranges.Any(static r => r.State == RangeState.Running);
        Symptom? peers = isAsked && chain.UsablePeerIds.Length == 0 && tip?.Code != ChainSilent
            ? new Symptom("noPeers", TroubleLevel.Critical, $"Blocks are wanted, and nobody can be asked. {WhyNoPeers(chain)}")
            : null;

        // What the service orders for itself shows at the tip.
        RangeReport[] ordered = [.. look.Ranges.Where(r => chain.OwnRangeIds?.Contains(r.RangeId) != true)];
        Symptom?[] all =
        [
            OfStore(look.Store),
            heads.ClockProblem is { } clock ? new Symptom("clockOff", TroubleLevel.Critical, clock) : null,
            heads.Dispute is { } dispute
                ? new Symptom("sourcesDiffer", TroubleLevel.Warning, dispute) { Patience = TimeSpan.Zero } : null,
            .. SourcesOf(heads, isTold: tip?.Code == ChainSilent && heads.Signer is null),
            tip,
            peers,
            OfStalledRanges(ordered, isExplained: peers is not null),
            .. ordered.Select(r => OfFailedRange(r, now)),
            .. look.States.Select(s => OfState(s, now)),
            .. PeersOf(chain, isTold: peers is not null || tip?.Code == ChainSilent),
        ];
        return all.OfType<Symptom>();
    }

    private static Symptom? OfTip(ChainLook look, ChainReport chain, HeadsReport heads)
    {
        switch (heads.State)
        {
            case FollowState.Off when look.Nodes.Count > 0:
            case FollowState.Waiting:
                return new Symptom("tipUnknown", TroubleLevel.Warning, heads.Text) { Patience = StallPatience, IsDelay = true };
            case FollowState.Behind when heads.Missing > 0:
                RangeReport? filling = look.Ranges.FirstOrDefault(
                    static r => r is { State: RangeState.Running, BlocksPerSecond: > 0 });
                return filling is null
                    ? new Symptom("chainBehind", TroubleLevel.Critical, heads.Text) { Patience = StallPatience, IsDelay = true }
                    : new Symptom("chainCatchingUp", TroubleLevel.Notice, string.Create(
                        CultureInfo.InvariantCulture,
                        $"It catches up: {heads.Missing:N0} blocks to go, {filling.BlocksPerSecond:N0} a second."));
            case FollowState.Behind or FollowState.CaughtUp:
                string cause = chain.UsablePeerIds.Length == 0 ? " " + WhyNoPeers(chain) : "";
                return new Symptom(ChainSilent, TroubleLevel.Critical, heads.Text + cause);
            case FollowState.Live when heads.Unsafe is { } newest
                && newest.Since - look.Spec.TimeOf(newest.Id.Number) is var late && late > OnTheWay:
                return new Symptom("blocksLate", TroubleLevel.Notice, string.Create(
                    CultureInfo.InvariantCulture,
                    $"New blocks come {late.TotalSeconds:0} s late. The sequencer or the way from it is slow, not the nodes."))
                {
                    Patience = StallPatience,
                };
            default:
                return null;
        }
    }

    /// <summary>Sources with the same trouble are named in one.</summary>
    /// <param name="isTold">True if new blocks come from them alone, and none comes: why says the text of that.</param>
    private static IEnumerable<Symptom> SourcesOf(HeadsReport heads, bool isTold)
    {
        if (isTold && heads.Source?.Problem is not null) return [];
        if (heads.Sources is []) return heads.Source?.Problem is { } silent   // a silo of a former version says no more
            ? [new Symptom("sourceSilent", TroubleLevel.Warning, Sentence(silent))] : [];
        bool areSilent = heads.Sources.All(static s => s.Trouble == "sourceSilent");
        return heads.Sources.Where(static s => s.Trouble is not null).GroupBy(static s => s.Trouble!).Select(g =>
        {
            Symptom found = new(
                g.Key, TroubleLevel.Warning, string.Join(" ", g.Select(static s => $"{s.Host}: {Sentence(s.Problem!)}")))
            {
                Advice = g.Key != "sourceSilent" ? null
                    : !areSilent ? "The other sources decide alone what is safe and final. Start it, or take it out."
                    : (heads.Signer is null ? "No" : "New blocks go on, but no")
                        + " block becomes safe or final meanwhile. Start it, or name a second source.",
            };

            // The outage began with the last answer, and not when the silence was noticed.
            DateTimeOffset? since = g.Min(static s => s.SilentSince);
            return since is null ? found : found with { Since = since, Patience = SilencePatience };
        });
    }

    private static Symptom? OfStore(StoreReport? store) => store switch
    {
        { Problem: { } problem } => new Symptom("storeFull", TroubleLevel.Critical, problem) { Patience = TimeSpan.Zero },
        { DaysLeft: < DaysLeftMin and var days } => new Symptom(
            "diskFills", days < 1 ? TroubleLevel.Critical : TroubleLevel.Warning,
            $"The disk is full in {(days < 1 ? "less than a day" : days < 2 ? "a day" : $"{(int)days} days")}, at the chain's "
                + "pace.")
        {
            Advice = "Let old blocks go with --keep, free space with 'opsync blocks prune', or give it a larger disk.",
        },
        _ => null,
    };

    /// <summary>Ranges mostly stall for one reason: it is told once, with one of them for all.</summary>
    private static Symptom? OfStalledRanges(IReadOnlyList<RangeReport> ranges, bool isExplained)
    {
        RangeReport[] stalled = [.. ranges.Where(r => r.IsStalled
            && r.Stall is not (StallReason.WaitingForOtherRange or StallReason.Paused)
            && !(isExplained && r.Stall == StallReason.NoPeers))];
        if (stalled.Length == 0) return null;
        RangeReport one = stalled.GroupBy(static r => r.Stall).MaxBy(static g => g.Count())!.First();
        string what = stalled.Length == 1
            ? $"The range of {BlocksOf(one)} gets none." : $"{stalled.Length} ranges get no blocks.";
        return new Symptom(RangeStalled, TroubleLevel.Warning, $"{what} {one.StallText}")
        {
            Range = one.Id,
            Patience = StallPatience,
            IsDelay = true,
        };
    }

    private static Symptom? OfFailedRange(RangeReport range, DateTimeOffset now)
    {
        bool hasFailed = range.State is RangeState.AnchorMismatch or RangeState.DoesNotAttach or RangeState.DeadlinePassed;
        return hasFailed && range.Ended > now - FailureShown
            ? new Symptom("rangeFailed", TroubleLevel.Warning, $"The range of {BlocksOf(range)} has failed. {range.StallText}")
            {
                Range = range.Id,
                Since = range.Ended,
                Patience = TimeSpan.Zero,
            }
            : null;
    }

    private static string BlocksOf(RangeReport range) =>
        string.Create(CultureInfo.InvariantCulture, $"blocks {range.First:N0} to {range.Last:N0}");

    private static Symptom? OfState(StateReport state, DateTimeOffset now)
    {
        string which = $"The state of block {state.Number}";
        if (state is { State: StateSyncState.Running, ItemsPerSecond: 0, Note: { } why })
        {
            return new Symptom("stateStalled", TroubleLevel.Warning, $"{which} does not come. {why}")
            {
                Patience = StallPatience,
            };
        }

        return state.State == StateSyncState.Failed && state.Ended > now - FailureShown
            ? new Symptom("stateFailed", TroubleLevel.Warning, $"{which} could not be fetched. {state.Note}")
            {
                Since = state.Ended,
                Patience = TimeSpan.Zero,
            }
            : null;
    }

    /// <summary>The peers that the operator named and that do not answer: those of the public network come and go.</summary>
    private static IEnumerable<Symptom> PeersOf(ChainReport chain, bool isTold) => isTold ? []
        : (chain.Troubles ?? []).Where(static t => t.IsOperators).Select(static t =>
            new Symptom("peerUnreachable", TroubleLevel.Warning, $"Peer {t.PeerId} {t.Problem}.")
            {
                Peer = t.PeerId,
                Patience = StallPatience,
                Advice = $"'opsync peers show {t.PeerId}' says more.",
            });

    private static string WhyNoPeers(ChainReport chain)
    {
        if (chain.PeerIds.Length == 0) return "No peer is known: name one with 'opsync peers add ADDRESS'.";
        string named = string.Join("; ", (chain.Troubles ?? []).Select(static t => $"{t.PeerId} {t.Problem}"));
        return chain.PeerIds.Length == 1 ? $"The only peer cannot be asked: {named}."
            : $"None of its {chain.PeerIds.Length} peers can be asked: {named}.";
    }

    private static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";
}
