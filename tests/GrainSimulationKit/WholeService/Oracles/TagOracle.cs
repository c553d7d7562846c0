using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.GrainSimulationKit.WholeService.Sources;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Compares each instance's safe and finalized heads with the true chain, every second.</summary>
/// <remarks><see cref="HeadOracle"/> checks that the clients follow those heads, which alone would allow a stall.</remarks>
internal sealed class TagOracle(ServiceWorld world)
{
    /// <summary>The documented time within which OpSync's heads follow those of its sources.</summary>
    private const int FollowSeconds = 30;

    /// <summary>Seconds after a start or a fault in which an instance polls its sources and backfills.</summary>
    private const int CatchUpSeconds = 60;

    /// <summary>The documented delay of finality with a light node that trails L1, in L1 epochs.</summary>
    private const int LateLightEpochs = 3;

    /// <summary>The last second in which an instance lacked something that it needs to follow a chain.</summary>
    private readonly Dictionary<(Instance, TrueChain), int> _disturbedAt = [];

    private readonly Dictionary<TrueChain, int> _haltedAt = [];

    /// <summary>Returns the highest block that all of an instance's sources have derived, unless they have a fault.</summary>
    public static BlockId FindDueSafe(Instance instance, TrueChain chain, int second) =>
        chain.SafeAt(second - instance.SourcesOf(chain).Max(static s => s.Plan.LateSeconds));

    public void OnSecond()
    {
        foreach (Instance instance in world.Instances)
        {
            foreach (TrueChain chain in world.Chains) Check(instance, chain);
        }
    }

    private void Check(Instance instance, TrueChain chain)
    {
        TrustedSource[] current = Array.FindAll(instance.SourcesOf(chain), static s => s.CurrentSince is not null);
        bool hasMajority = 2 * current.Length > instance.SourcesOf(chain).Length;
        if (IsDisturbed(instance, chain) || Exempts(Exemption.UnderivedSourceHeads, !hasMajority))
            _disturbedAt[(instance, chain)] = world.Now;
        if (world.IsHalted(chain)) _haltedAt[chain] = world.Now;
        if (instance.Process is null) return;

        HeadsReport? heads = instance.Process.FindHeads(chain);
        if (heads?.Finalized?.Id is { } finalized && !chain.IsFinalized(finalized))
            world.Violations.Fail("G1", "an instance has finalized a block too early", $"{instance} has {finalized}");

        int steadySince = Math.Max(_disturbedAt.GetValueOrDefault((instance, chain)), instance.StartedAt);
        if (Exempts(Exemption.CatchingUp, world.Now - steadySince < CatchUpSeconds)) return;

        BlockId due = FindDueSafe(instance, chain, world.Now - FollowSeconds);

        // A source never derives, or reports, the batches below its mark.
        bool isReported = 2 * current.Count(s => due.Number > s.MarkHeight) > instance.SourcesOf(chain).Length;
        if (!Exempts(Exemption.UnderivedSourceHeads, !isReported) && (heads?.Safe?.Id.Number ?? 0) < due.Number)
            world.Violations.Fail("G2", "an instance's safe head trails L1", $"{instance} has {heads?.Safe?.Id}, not {due}");

        steadySince = Math.Max(steadySince, _haltedAt.GetValueOrDefault(chain));
        if (Exempts(Exemption.FinalityInHalt, world.IsHalted(chain))) return;
        if (Exempts(Exemption.CatchingUp, world.Now - steadySince < CatchUpSeconds)) return;

        CheckFinalized(instance, heads, current, Math.Max(steadySince, current.Max(static s => s.CurrentSince!.Value)));
    }

    /// <summary>Fork choice that has lost its activation starts again without the history of the sources' reports.</summary>
    private bool IsDisturbed(Instance instance, TrueChain chain) =>
        !instance.IsListening
        || Exempts(HeadOracle.LackOf(instance, chain), !instance.HasSourceAndStore(chain))
        || Exempts(Exemption.HaltAfterReorg, world.Heads.AwaitsHigherBranch(instance, chain))
        || instance.ForkChoiceLostAt.GetValueOrDefault(chain) == world.Now
        || Array.Exists(world.Plan.Events, e => e.End == world.Now && IsReorg(e, chain));

    private bool IsReorg(ServiceEvent e, TrueChain chain) =>
        (e.IsReorg || e.Kind == InvalidBlock) && world.Chains[e.Chain] == chain;

    private bool Exempts(Exemption exemption, bool applies) => world.Coverage.Exempts("G2 tags", exemption, applies);

    /// <param name="since">The second from which the instance has polled these sources without a fault.</param>
    private void CheckFinalized(Instance instance, HeadsReport? heads, TrustedSource[] sources, int since)
    {
        TrueChain chain = sources[0].Chain;
        bool hasLateLightNode = Array.Exists(sources, static s => !s.ShowsDerivation && s.Plan.Confirmations > 0);
        int delay = FollowSeconds + (hasLateLightNode ? LateLightEpochs * (int)world.Plan.Timing.EpochSeconds : 0);
        BlockId due = chain.FinalizedAt(world.Now - delay);

        // The documented delays: a mark confirms nothing, and without a proof, a poll must have seen the batch as the safe head.
        bool hasProof = Array.TrueForAll(sources, static s => s.ServesProof);
        bool hasEvidence = hasProof ? world.Now - since >= CatchUpSeconds : due.Number > chain.SafeAt(since).Number;
        if (Exempts(Exemption.NoFinalityEvidence, !hasEvidence || Array.Exists(sources, s => due.Number <= s.MarkHeight))) return;
        if ((heads?.Finalized?.Id.Number ?? 0) >= due.Number) return;

        world.Violations.Fail(
            "G2", "an instance's finalized head trails L1", $"{instance} has {heads?.Finalized?.Id}, not {due}");
    }
}
