using System.Globalization;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for a chain. Problems with the same cause are reported once.</summary>
internal static class ChainHealthRules
{
    /// <summary>Grace period for a stall: a new or busy peer serves blocks within this time.</summary>
    public static readonly TimeSpan StallGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>A missing block that is younger than this cannot have been missing for the grace period.</summary>
    private static readonly TimeSpan FetchAgeMax = TimeSpan.FromSeconds(30);

    /// <summary>Maximum expected delay between a block's timestamp and its arrival.</summary>
    private static readonly TimeSpan PropagationDelayMax = TimeSpan.FromSeconds(4);

    /// <summary>Grace period for a trusted source: after a restart, it responds within this time of its last response.</summary>
    private static readonly TimeSpan SourceOutageGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>A node whose head is at most this old shows that the chain has not halted.</summary>
    private static readonly TimeSpan RunningHeadAgeMax = TimeSpan.FromSeconds(30);

    private const double DaysLeftMin = 7;

    /// <summary>A lost silo fails the same call, before any probe notices it. The first sentence is the headline.</summary>
    private const string StoreUnreadableText =
        "A part of the chain's status is unavailable. Its store is locked, or the store or a silo is not responding.";

    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, DateTimeOffset now)
    {
        if (snapshot is not { Chain: { } chain, Heads: { } heads })
        {
            string reason = snapshot.Store?.Problem ?? "OpSync's log has the cause.";
            return [new HealthFinding(Conditions.Unreadable, $"The chain's status is unavailable. {reason}")];
        }

        // Clock skew makes new blocks appear late, and an unresponsive trusted source hides them.
        bool hasClockSkew = heads.ClockProblem is not null;
        HealthFinding? tip = hasClockSkew ? null : CheckTip(snapshot, chain, heads, now);
        bool needsPeers = snapshot.Ranges.Any(r => NeedsPeers(r, chain) && !RangeHealthRules.IsMistake(r, snapshot));
        HealthFinding? peers = needsPeers && LacksUsablePeers(chain) && tip?.Condition != Conditions.ChainSilent
            ? new HealthFinding(
                Conditions.NoPeers, $"Blocks are needed, but no peer is usable. {ExplainNoPeers(chain)}")
            {
                Advice = PeerHealthRules.FindAdvice(chain) ?? Conditions.NoPeers.Advice,
            }
            : null;

        HealthFinding?[] all =
        [
            CheckStore(snapshot.Store),
            snapshot.IsStoreUnreadable
                ? new HealthFinding(Conditions.Unreadable, StoreUnreadableText) : null,
            snapshot.Store?.PendingPruning is { } pending
                ? new HealthFinding(Conditions.PruningPending, pending) { GracePeriod = TimeSpan.Zero } : null,
            chain.QuotaRefusal is { } refusal
                ? new HealthFinding(Conditions.CallerQuotaUsed, refusal) { Advice = null, GracePeriod = TimeSpan.Zero } : null,
            heads.ClockProblem is { } clock ? new HealthFinding(Conditions.ClockOff, clock) { Advice = null } : null,
            heads.Dispute is { } dispute
                ? new HealthFinding(Conditions.SourcesDiffer, dispute) { Advice = null, GracePeriod = TimeSpan.Zero } : null,
            .. CheckSources(heads, isChainSilent: tip?.Condition == Conditions.ChainSilent),
            UnlessCausedByStore(tip, snapshot.Store),
            UnlessCausedByStore(GossipHealthRules.Check(snapshot.Spec, chain, heads), snapshot.Store),
            peers,
            .. RangeHealthRules.Evaluate(snapshot, chain, lacksPeers: peers is not null),
            .. StateHealthRules.Evaluate(snapshot.States, now),
            .. tip?.Condition == Conditions.ChainSilent
                ? [] : PeerHealthRules.Evaluate(snapshot, chain, isReported: peers is not null),
        ];
        return all.OfType<HealthFinding>();
    }

    private static HealthFinding? CheckTip(ChainSnapshot snapshot, ChainReport chain, HeadsReport heads, DateTimeOffset now)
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
                    static r => r is { State: RangeState.Running, SmoothedBlocksPerSecond: > 0 });

                // With polled blocks and a fast clock, every evaluation can coincide with the fetch of the next block.
                bool isCurrent = heads is { Missing: 1, Stored: { } stored }
                    && now - snapshot.Spec.TimeOf(stored.Number + 1) < FetchAgeMax;
                TimeSpan gracePeriod = isCurrent ? HealthFinding.KeepOpenOnly : StallGracePeriod;
                return filling is null
                    ? new HealthFinding(Conditions.ChainBehind, heads.Text)
                    {
                        GracePeriod = gracePeriod,
                        IsDelay = true
                    }
                    : new HealthFinding(Conditions.ChainCatchingUp, string.Create(
                        CultureInfo.InvariantCulture,
                        $"Catching up: {heads.Missing:N0} blocks left, {filling.SmoothedBlocksPerSecond:#,0.#} per second."))
                    { Advice = null };
            case FollowState.Behind or FollowState.CaughtUp:
                return new HealthFinding(Conditions.ChainSilent, ExplainSilence(snapshot, chain, heads, now)) { Advice = null };
            case FollowState.Live when heads.Unsafe is { } newest
                && newest.Since - snapshot.Spec.TimeOf(newest.Id.Number) is var late && late > PropagationDelayMax:
                return new HealthFinding(Conditions.BlocksLate, string.Create(
                    CultureInfo.InvariantCulture,
                    $"New blocks arrive {late.TotalSeconds:0} s late. The nodes are not the cause."))
                {
                    GracePeriod = StallGracePeriod,
                };
            default:
                return null;
        }
    }

    private static string ExplainSilence(ChainSnapshot snapshot, ChainReport chain, HeadsReport heads, DateTimeOffset now)
    {
        string? cause = chain is { UsablePeerIds: [], GossipOnlyPeerIds: [] }
            ? ExplainNoPeers(chain) : GossipHealthRules.Explain(chain, heads);
        string text = cause is null ? heads.Text : $"{heads.Text} {cause}";
        ulong? recent = snapshot.Spec.ExpectedNumberAt((ulong)Math.Max(0, (now - RunningHeadAgeMax).ToUnixTimeSeconds()));
        NodeReport? ahead = snapshot.Nodes.FirstOrDefault(
            n => n.Head is { } head && head.Number > heads.Unsafe?.Id.Number && head.Number >= recent);
        if (ahead is null) return text;
        return text.Replace(FollowStatus.HaltedText, "", StringComparison.Ordinal)
            + $" The chain is running: node {ahead.Name} is at block {ahead.Head?.Number}.";
    }

    /// <summary>Reports trusted sources with the same problem in one finding.</summary>
    /// <param name="isChainSilent">True if no new blocks arrive. The tip finding then reports an outage of all sources.</param>
    private static IEnumerable<HealthFinding> CheckSources(HeadsReport heads, bool isChainSilent)
    {
        bool isReported = isChainSilent && heads.Source?.Problem is not null;
        if (isReported && heads.Signer is null) return [];
        return heads.Sources.Where(static s => s.Trouble is not null).GroupBy(static s => s.Trouble!).Select(g =>
        {
            HealthFinding found = new(
                Conditions.Find(g.Key) ?? Conditions.SourceStopped,   // a newer silo may report a code that is unknown here
                string.Join(" ", g.Select(static s => Describe(s.Host, s.Problem!))))
            {
                Advice = g.Key == "sourceSilent" ? AdviseOnSilentSource(heads) : null,
            };

            // A failing store can restart fork choice before each evaluation, which shows nothing about the sources.
            if (isReported || g.All(static s => s.AwaitsFirstPoll))
                return found with { GracePeriod = HealthFinding.KeepOpenOnly };

            // The outage started at the last response, not when it was detected.
            DateTimeOffset? since = g.Min(static s => s.SilentSince);
            return since is null ? found : found with { Since = since, GracePeriod = SourceOutageGracePeriod };
        }).Concat(KeepStoppedSourcesOpen(heads));
    }

    /// <summary>Returns the text for one trusted source's problem.</summary>
    public static string Describe(string host, string problem) => $"{host}: {Sentence(problem)}";

    /// <summary>After a restart of OpSync, confirming a stall again takes minutes. Its incident stays open meanwhile.</summary>
    private static IEnumerable<HealthFinding> KeepStoppedSourcesOpen(HeadsReport heads)
    {
        string[] hosts = [.. heads.Sources.Where(static s => s.MayBeStopped).Select(static s => s.Host)];
        if (hosts.Length == 0 || heads.Sources.Any(static s => s.Trouble == Conditions.SourceStopped.Code)) return [];
        string text = $"{string.Join(", ", hosts)}: The source responds, but is still not deriving blocks from L1.";
        return [new HealthFinding(Conditions.SourceStopped, text) { IsPlanned = true, GracePeriod = HealthFinding.KeepOpenOnly }];
    }

    /// <summary>A store that rejects writes has its own incident, and makes the chain appear halted or behind.</summary>
    private static HealthFinding? UnlessCausedByStore(HealthFinding? tip, StoreReport? store) =>
        tip is not null && store?.Problem is not null ? tip with { GracePeriod = HealthFinding.KeepOpenOnly } : tip;

    private static string AdviseOnSilentSource(HeadsReport heads)
    {
        if (heads.Sources.Any(static s => s.Trouble != "sourceSilent"))
        {
            return "The other sources determine the safe and finalized heads. Start or remove it.";
        }

        string opening = heads is { Signer: not null, State: FollowState.Live } ? "New blocks still arrive, but no" : "No";
        string action = heads.Sources.Length == 1 ? "Start the source, or configure a second one." : "Start the sources.";
        return $"{opening} block becomes safe or finalized. {action}";
    }

    private static string FormatDays(double days) => days switch
    {
        < 1 => "less than a day",
        < 2 => "a day",
        _ => $"{(int)days} days",
    };

    private static HealthFinding? CheckStore(StoreReport? store) => store switch
    {
        { Problem: { } problem } =>
            new HealthFinding(Conditions.StoreFull, problem) { Advice = null, GracePeriod = TimeSpan.Zero },
        { DaysLeft: < DaysLeftMin and var days } => new HealthFinding(
            Conditions.DiskFills,
            $"The disk will be full in {FormatDays(days)} at the chain's current growth rate.")
        {
            IsUrgent = days < 1,
        },
        _ => null,
    };

    /// <summary>A chain's new activation knows nothing about its peers until they report.</summary>
    private static bool LacksUsablePeers(ChainReport chain) =>
        chain is { UsablePeerIds: [] } and not { PeerIds: [_, ..], PeerProblems: [], GossipOnlyPeerIds: [] };

    /// <summary>True for a running range, unless the fleet's own nodes are serving it.</summary>
    private static bool NeedsPeers(RangeReport range, ChainReport chain) => range.State == RangeState.Running
        && !CallerQuotaRules.IsRefusal(range.StallText)
        && (!chain.UsableNodeIds.Any() || range.Stall is StallReason.NoPeers or StallReason.NobodyHasHeight);

    private static string ExplainNoPeers(ChainReport chain)
    {
        if (chain.PeerIds.Length == 0) return "No peer is known. Add one with 'opsync peers add ADDRESS'.";
        string named = string.Join("; ", chain.PeerProblems.Select(static t => $"{t.PeerId} {t.Problem}"));
        if (chain.GossipOnlyPeerIds is [_, ..])
        {
            return "The connected peers only gossip new blocks, and no node serves the missing ones. "
                + (named.Length > 0 ? $"Unusable: {named}." : "Add the trusted source's execution RPC to chains[].endpoints.");
        }

        return chain.PeerIds.Length == 1 ? $"The only peer is unusable: {named}."
            : $"None of the {chain.PeerIds.Length} peers is usable: {named}.";
    }

    private static string Sentence(string text) => $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";
}
