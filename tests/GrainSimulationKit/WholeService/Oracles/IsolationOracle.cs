using OpSync.Contracts.Monitoring;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G13: a chain without a recent event of its own is unaffected by the events of another.</summary>
/// <remarks>During its own events and those of OpSync, the other oracles apply, which no other chain exempts.</remarks>
internal sealed class IsolationOracle(ServiceWorld world)
{
    private const int StallSeconds = 10;

    /// <summary>Seconds in which the chain's safe head normally advances several times.</summary>
    private const int SafeSeconds = 120;

    /// <summary>Seconds after an event of the whole service until each chain has caught up.</summary>
    private const int RecoverySeconds = 90;

    /// <summary>The same after a chain's own event, which can need the next batch from a late source.</summary>
    private const int OwnRecoverySeconds = 300;

    public void OnSecond()
    {
        if (world.Chains.Length < 2 || world.Now > world.QuietSince) return;

        foreach (Replica replica in world.Replicas.Where(r => !Array.Exists(world.Plan.Events, e => Disturbs(e, r.Chain))))
            Check(replica);
    }

    private bool Disturbs(ServiceEvent e, TrueChain chain)
    {
        if (e.At > world.Now || e.Kind is ServiceEventKind.Partition or ServiceEventKind.DnsOutage) return false;
        return world.Now < FindRecovery(e, chain);
    }

    /// <summary>Returns the second from which an event no longer affects a chain; null if it belongs to another one.</summary>
    private int? FindRecovery(ServiceEvent e, TrueChain chain)
    {
        if (e is { TargetsChain: false, TargetsReplica: false }) return e.End + RecoverySeconds;
        return world.Chains[e.Chain] == chain ? e.End + OwnRecoverySeconds : null;
    }

    /// <summary>True if a warning began during an event of its chain or of the whole service, which it can outlast.</summary>
    private bool HasOwnCause(Incident warning, TrueChain chain) => Array.Exists(
        world.Plan.Events,
        e => e.At <= world.Now && FindRecovery(e, chain) is { } end && warning.Began < ServiceWorld.TimeAt(end));

    private void Check(Replica replica)
    {
        if (!replica.IsNearTip) Fail(StallSeconds, "another chain's fault stalls a replica");
        foreach (Instance instance in world.Instances)
        {
            if (instance.Views[replica].PlainCheck is not { Passes: true })
                Fail(StallSeconds, "another chain's fault fails a check");

            ulong safe = instance.Process?.FindHeads(replica.Chain)?.Safe?.Id.Number ?? 0;
            if (safe < TagOracle.FindDueSafe(instance, replica.Chain, world.Now).Number)
                Fail(SafeSeconds, "another chain's fault stalls a safe head", (instance, safe));

            TrueChain chain = replica.Chain;
            foreach (Incident warning in instance.Warnings.Where(w => w.ChainId == chain.Id && !HasOwnCause(w, chain)))
                world.Violations.Fail("G13", $"another chain's fault opens {warning.Code}", warning.Text);
        }

        void Fail(int seconds, string rule, object? key = null) => world.Violations.FailAfter(seconds, "G13", rule, key, replica);
    }
}
