using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Health.Rules;

/// <summary>Detects that a chain with gossip receives none, or receives it only from its trusted source.</summary>
internal static class GossipHealthRules
{
    /// <summary>Maximum number of a source's peers that are suggested.</summary>
    private const int SuggestedPeersMax = 3;

    /// <summary>Gossip is silent after this time plus one block time.</summary>
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan WarningAfter = TimeSpan.FromMinutes(10);

    /// <summary>How long gossip is expected from peers that are not configured. They may have been removed on purpose.</summary>
    private static readonly TimeSpan UnconfiguredTimeout = TimeSpan.FromDays(1);

    public static HealthFinding? Check(ChainSpec spec, ChainReport chain, HeadsReport heads)
    {
        if (FindExpected(heads) is not { } gossip) return null;
        ulong tip = heads.Unsafe?.Id.Number ?? spec.Genesis.Number;
        bool isSilent = gossip.SilentFor >= SilenceMin + (spec.TimeOf(tip + 1) - spec.TimeOf(tip));
        if (!isSilent && gossip.HasReceived) return null;

        string cause = Explain(chain, heads) ?? "Peers subscribe to the chain's block topic, but send no valid block.";
        HealthFinding finding = new(Conditions.GossipSilent, $"No new block arrives by gossip. {cause}")
        {
            IsMinor = gossip.SilentFor < WarningAfter,
        };

        // A stalled chain, clock skew and a signer on which several peers agree have their own incidents.
        bool isOnlyProblem = heads is { State: FollowState.Live, ClockProblem: null, UnknownSigner: null };
        return isSilent && isOnlyProblem ? finding : finding with { GracePeriod = HealthFinding.KeepOpenOnly };
    }

    /// <summary>
    /// Reports that nodes without an op-node depend on a trusted source for gossip. A block that the source misses during a
    /// restart then reaches them only with its batch.
    /// </summary>
    public static IEnumerable<HealthFinding> CheckRedundancy(ChainSnapshot snapshot, IHeadSourcePoller? sources)
    {
        if (sources is null || snapshot is not { Chain: { } chain, Heads: { } heads, Nodes.Count: > 0 }) yield break;
        if (FindExpected(heads)?.Peers.Subscribers.DefaultIfEmpty().Max() != 1) yield break;

        // The sources are read before any node depends on them, so that the notice appears together with that change.
        SourcePeers? source = sources.FindSourcePeers(chain.ChainId).FirstOrDefault(
            s => chain.UsablePeerIds.Contains(s.PeerId) || chain.GossipOnlyPeerIds.Contains(s.PeerId));
        if (source is null || !snapshot.Nodes.Any(static n => n.Driver == NodeSetup.SoleDriver)) yield break;

        string others = string.Join(", ", source.Peers.Take(SuggestedPeersMax));
        string suggestion = others.Length > 0 ? $" The source's other peers include {others}." : "";
        string text = $"The trusted source {source.Host} is the only gossip peer. When it restarts, the nodes without an op-node "
            + "can stall until the next batch.";
        yield return new HealthFinding(Conditions.GossipSinglePeer, text)
        {
            Advice = Conditions.GossipSinglePeer.Advice + suggestion,
            ChainId = chain.ChainId,
            GracePeriod = TimeSpan.Zero,
        };
    }

    /// <summary>Returns the reason why gossip cannot deliver blocks; null if none is known, or gossip is not in use.</summary>
    public static string? Explain(ChainReport chain, HeadsReport heads)
    {
        if (FindExpected(heads) is not { } gossip) return null;
        if (gossip.HasUnknownSigner)
            return $"A peer sends blocks that {heads.Signer} did not sign: check chains[].signer, or set chains[].l1.";
        if (gossip.Peers.Subscribers.Any(static count => count > 0)) return null;

        string unusable = string.Join("; ", chain.PeerProblems
            .Where(static p => p.IsOperators && !EndpointKey.Is(p.PeerId) && !ExecutionKey.Is(p.PeerId))
            .Select(static p => $"{p.PeerId} {p.Problem}"));
        if (unusable.Length > 0) return $"Configured peers are unusable: {unusable}.";
        return gossip.Peers.Connected == 0
            ? "No gossip peer is connected."
            : $"No connected peer subscribes to the chain's block topic ({gossip.Peers.Connected} connected).";
    }

    private static GossipReport? FindExpected(HeadsReport heads)
    {
        if (heads is not { Signer: not null, State: not FollowState.Off, Gossip: { } gossip }) return null;
        return gossip.Peers.IsConfigured || (gossip.HasReceived && gossip.SilentFor < UnconfiguredTimeout) ? gossip : null;
    }
}
