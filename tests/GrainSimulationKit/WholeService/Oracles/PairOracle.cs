using OpSync.Codec.Primitives;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks that a pair takes over in the documented time, and reports no takeover without a cause.</summary>
internal sealed class PairOracle(ServiceWorld world)
{
    /// <summary>Seconds for which a client at the tip may lack a block, after its driver was killed or stopped.</summary>
    private const int CrashSeconds = 3;

    /// <summary>The same for any other fault of one instance.</summary>
    private const int FaultSeconds = 10;

    /// <summary>Seconds for which a client must have been at the tip, and an instance able to drive it.</summary>
    private const int SettleSeconds = 15;

    /// <summary>Seconds after a fault in which it can still cause a takeover.</summary>
    private const int AftermathSeconds = 60;

    private readonly Dictionary<Replica, Progress> _progress =
        world.Replicas.ToDictionary(static r => r, static _ => new Progress());

    private readonly Dictionary<(Replica, Instance), int> _unableAt = [];
    private readonly HashSet<(Replica, Instance, ulong Block)> _takeovers = [];

    public void OnSecond()
    {
        foreach (Replica replica in world.Replicas)
        {
            foreach (Instance instance in world.Instances)
            {
                if (!IsAble(instance, replica)) _unableAt[(replica, instance)] = world.Now;
                CheckTakeover(instance, replica);
            }

            CheckStall(replica, _progress[replica]);
        }
    }

    private bool IsAble(Instance instance, Replica replica) =>
        world.Heads.CanDrive(instance, replica) && instance.HasSourceAndStore(replica.Chain)
        && !world.Heads.MayMissReorg(instance, replica.Chain) && (!replica.Plan.HasOpNode || replica.Has(DeadOpNode))
        && !replica.Has(SlowClient) && !replica.Has(SlowUpload, instance) && !instance.AwaitsFinalityFor(replica);

    private void CheckStall(Replica replica, Progress progress)
    {
        BlockId head = replica.Model.Head;
        if (head != progress.Head || replica.Lag <= 0)
        {
            long age = replica.Plan.Head is null ? replica.Age : replica.Lag;
            if (age > CrashSeconds || replica.DueHeight == 0) progress.LaggedAt = world.Now;
            progress.Head = head;
            progress.ServedAt = world.Now;
            return;
        }

        int settledBy = progress.ServedAt - SettleSeconds;
        bool hasAbleInstance = world.Instances.Any(i => _unableAt.GetValueOrDefault((replica, i)) < settledBy);
        if (progress.LaggedAt >= settledBy || !hasAbleInstance) return;

        // Only a connected instance can see that the other one refuses connections.
        ServiceEvent[] recent = [.. world.Plan.Events.Where(e => e.At <= world.Now && e.End >= settledBy)];
        bool isCrash = world.Plan is { HasHeartbeats: true, HasGossip: true } && recent is [{ Kind: Kill or GracefulRestart }];
        if (world.Now - progress.ServedAt > (isCrash ? CrashSeconds : FaultSeconds))
            world.Violations.Fail("G2", "a takeover is late", $"{replica.Name} has stalled since {progress.ServedAt} s");
    }

    /// <summary>A takeover helps only if the other instance had a fault of its own.</summary>
    private void CheckTakeover(Instance instance, Replica replica)
    {
        if (instance.Views[replica].Status?.Failover is not { IsFromPair: true } takeover) return;
        if (!_takeovers.Add((replica, instance, takeover.Block))) return;

        int other = 1 - instance.Index;
        bool hasCause = world.Plan.Events.Any(e => e.At <= world.Now && world.Now <= e.End + AftermathSeconds
            && ((e.TargetsInstance && e.AffectsInstance(other)) || e.Source is not null || e.Kind == Partition));
        if (!hasCause) world.Violations.Fail("G10", "a takeover has no cause", $"{replica.Name} at {instance}");
    }

    private sealed class Progress
    {
        public BlockId Head { get; set; }

        /// <summary>The last second in which the client advanced, or lacked no block.</summary>
        public int ServedAt { get; set; }

        /// <summary>The last such second in which its head was old.</summary>
        public int LaggedAt { get; set; }
    }
}
