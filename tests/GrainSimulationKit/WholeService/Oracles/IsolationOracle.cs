using OpSync.Contracts.Monitoring;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks G13: a chain that no event has touched is unaffected by the events of another.</summary>
/// <remarks>In all other runs, the other oracles check this, because only a chain's own faults exempt its replicas.</remarks>
internal sealed class IsolationOracle(ServiceWorld world)
{
    private const int StallSeconds = 10;

    /// <summary>Seconds in which the chain's safe head normally advances several times.</summary>
    private const int SafeSeconds = 120;

    public void OnSecond()
    {
        if (world.Chains.Length < 2 || world.Now > world.QuietSince) return;

        ServiceEvent[] begun = [.. world.Plan.Events.Where(e => e.At <= world.Now)];
        if (begun is [] || !begun.All(static e => e.TargetsChain || e.TargetsReplica)) return;

        foreach (Replica replica in world.Replicas.Where(r => begun.All(e => world.Chains[e.Chain] != r.Chain))) Check(replica);
    }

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

            foreach (Incident warning in instance.Warnings.Where(w => w.ChainId == replica.Chain.Id))
                world.Violations.Fail("G13", $"another chain's fault opens {warning.Code}", warning.Text);
        }

        void Fail(int seconds, string rule, object? key = null) => world.Violations.FailAfter(seconds, "G13", rule, key, replica);
    }
}
