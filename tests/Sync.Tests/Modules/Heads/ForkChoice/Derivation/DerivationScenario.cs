using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.SimulationKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>A seeded setup, a period of random faults, and the recovery.</summary>
internal sealed class DerivationScenario
{
    /// <summary>Seeds take these in turn. Null stands for random timing.</summary>
    private static readonly ChainProfile?[] Profiles = [null, .. ChainProfile.All];

    private readonly Random _random;
    private readonly bool _hasSlowNodes;
    private readonly DerivationWorld _world;
    private readonly Rollup _rollup;

    private DerivationScenario(int seed, ChainProfile? profile, bool hasSlowNodes)
    {
        _random = new Random(seed);
        _hasSlowNodes = hasSlowNodes;
        int epoch = Pick(1, 4, 8, 16);
        int interval = Pick(1, 3, 8, 20, 50);
        RollupPlan plan = new(
            _random.Next(20, 120), epoch, Pick(2, 4, 4, 3 * epoch), interval, Pick(0, 0, 0, 20), Pick(0, 0, 0, 0, 60),
            HasSpans: Roll(0.75), HasInterop: interval <= 8 && Roll(0.4));
        _world = new DerivationWorld(profile is null ? plan : plan.With(profile), _random);
        _rollup = _world.Rollup;
        _rollup.OverlapChance = Pick(0, 0.1, 0.6);
        _world.Options = _world.Options with { Signer = Roll(0.5) ? default(Address) : null, Depth = Pick(0UL, 0UL, 100UL) };
        _world.Clients = [.. Enumerable.Range(0, Pick(0, 2, 3)).Select(_ => Roll(0.25))];
        _world.HasL1Endpoint = hasSlowNodes && Roll(0.5);
        _world.Sources.AddRange(Enumerable.Range(0, Pick(1, 1, 1, 2, 3)).Select(CreateSource));
        _world.Restart(Pick(0, 0, _random.Next(FaultSlots)));
        if (profile is not null) _world.FinalizedL1Lag = Pick(0, 0, epoch, 50);
    }

    /// <summary>The faults by name. Each takes a node and a duration in slots.</summary>
    private (string Name, Action<DerivingNode, int> Inject)[] Faults =>
    [
        ("restart", (_, slots) => _world.Restart(Pick(0, 0, slots))),
        ("erased state", (_, slots) => Erase(Pick(0, 0, slots))),
        ("gossip outage", (_, slots) => _world.NoGossipUntil = _rollup.Slot + slots),
        ("clock skew", (_, _) => SkewClock()),
        ("onConflict", (_, _) => ToggleOnConflict()),
        ("source outage", (node, slots) => node.DownUntil = _rollup.Slot + slots),
        ("source restart", static (node, _) => node.Restart()),
        ("source upgrade", static (node, _) => node.Upgrade()),
        ("source resync", static (node, _) => node.Repair()),
        ("EL sync", (node, _) => CompleteElSync(node)),
        ("lost L1", (node, slots) => node.NoL1Until = _rollup.Slot + slots),
        ("rejected transaction", (node, _) => node.RejectedHeight = Math.Min(node.RejectedHeight, _rollup.Slot + 1)),
        ("missed batch", (node, _) => node.MissedL1Block = NextBatchSlot),
        ("L1 reorg", (_, _) => _rollup.ReorgL1(Pick(1, 3, 8, 40))),
        ("L1 finality stall", (_, slots) => _rollup.L1StalledUntil = _rollup.Slot + slots),
        ("batcher outage", (_, slots) => _rollup.BatcherDownUntil = _rollup.Slot + slots),
        ("halt", (_, slots) => _rollup.HaltedUntil = _rollup.Slot + slots),
        ("failover", (_, slots) => _rollup.Tip = _rollup.Tip.At(Math.Max(_rollup.HighestBatched, _rollup.Tip.Number - slots))),
        ("invalid block", (_, slots) => Sign(new(BlockContent.Transactions) { IsInvalid = true }, Math.Min(slots, 30))),
        ("invalid message",
            (_, slots) => Sign(new(BlockContent.ExecutingMessage) { HasInvalidMessage = true }, Math.Min(slots, 70))),
    ];

    /// <summary>Long enough for three batches, and for the first ones to be finalized.</summary>
    private int FaultSlots => Math.Max(300, (3 * _rollup.Plan.BatchInterval) + (2 * _rollup.Plan.ChallengeWindow));

    private int NextBatchSlot => ((_rollup.Slot / _rollup.Plan.BatchInterval) + 1) * _rollup.Plan.BatchInterval;

    /// <returns>The violated check, or null.</returns>
    public static string? Run(int seed) => Run(seed, ProfileOf(seed), hasSlowNodes: true);

    public static ChainProfile? ProfileOf(int seed) => Profiles[seed % Profiles.Length];

    /// <param name="hasSlowNodes">
    /// True to add light nodes, heads that change one at a time, slow restarts, proofs, reloads and the replica's
    /// op-node. That changes the meaning of a seed.
    /// </param>
    /// <returns>The violated check, or null.</returns>
    public static string? Run(int seed, ChainProfile? profile, bool hasSlowNodes)
    {
        try
        {
            new DerivationScenario(seed, profile, hasSlowNodes).Run();
            return null;
        }
        catch (SimulationException e)
        {
            return $"{SeedRun.SeedVariable}={seed} OPSYNC_TRACE=1: {e.Message}";
        }
    }

    private void Run()
    {
        // A few kinds of faults occur together more often than all kinds do.
        var faults = _random.GetItems(Faults, Pick(2, 4, 8, 30));
        double rate = Pick(0.01, 0.04, 0.12);
        for (int slot = 0; slot < FaultSlots; slot++)
        {
            if (Roll(rate))
            {
                (string name, Action<DerivingNode, int> inject) = Pick(faults);
                _world.Note($"fault: {name}");
                inject(Pick([.. _world.Nodes]), Pick(1, 5, 30, 100, 220));
            }

            if (Roll(0.003)) Erase(0);
            if (_hasSlowNodes && Roll(0.005)) _world.Reload();
            if (_hasSlowNodes && Roll(0.02)) _world.OpNodeRunsUntil = slot + Pick(2, 10, 30);
            _world.Run(1);
        }

        _world.Recover();
    }

    private DerivingSource CreateSource(int index)
    {
        RollupPlan plan = _rollup.Plan;
        bool isSupernode = plan.HasInterop && (index == 0 || Roll(0.3));

        // An execution client reports neither a dependency set nor its consensus client. kona-node alone needs gossip.
        bool isExecution = !plan.HasInterop && Roll(0.3);
        bool isKona = !isSupernode && !isExecution && _world.Options.Signer is not null && Roll(0.3);
        int count = Pick(1, 1, 2);

        // Assumption 6 of ADR 10: without an L1 endpoint, a proof comes from the node whose L1 position was reported.
        bool mayProve = _hasSlowNodes && (_world.HasL1Endpoint || (count == 1 && !isKona));
        IEnumerable<DerivingNode> nodes = Enumerable.Range(0, count).Select(_ => new DerivingNode(_rollup)
        {
            IsSupernode = isSupernode,
            SkipsParentCheck = isKona,
            Speed = Pick(4, 12, 200),
            Confirmations = _random.Next(Math.Min(5, plan.Epoch)),
            FinalityPoll = Pick(1, plan.Epoch),
            HasP2P = Roll(0.6),
            IsElSyncMode = Roll(0.4),
            ChecksOverlap = isSupernode || Roll(0.5),
            IsOutdated = Roll(0.4),
            IsLight = _hasSlowNodes && Roll(0.4),
            StartDelay = _hasSlowNodes ? Pick(0, 0, 3) : 0,
            L1Speed = _hasSlowNodes ? Pick(4, int.MaxValue) : int.MaxValue,
            HasSafeHeadDatabase = mayProve && Roll(0.7),
        });
        return new DerivingSource($"{index}", [.. nodes], isExecution, ServesConfig: Roll(0.3));
    }

    private void Erase(int downtime)
    {
        _world.Note("erased");
        _world.Follower.Erase();
        _world.Restart(downtime);
    }

    private void ToggleOnConflict()
    {
        _world.Options = _world.Options with { FollowsSourcesInConflict = !_world.Options.FollowsSourcesInConflict };
        _world.Restart();
    }

    /// <summary>Assumption 3 of ADR 10: with an execution client as source, our clock is not behind.</summary>
    private void SkewClock()
    {
        int skew = Pick(0, 45, 600, 86_400, -45, -600, -1_800);
        _world.SkewSeconds = _world.Sources.Exists(static s => s.IsExecutionClient) ? Math.Abs(skew) : skew;
    }

    /// <summary>
    /// Assumption 4 of ADR 10: at most one execution client behind a load balancer does this, and a light op-node reports the
    /// mark as finalized sooner than L1 finalizes a block.
    /// </summary>
    private void CompleteElSync(DerivingNode node)
    {
        bool isSecond = _world.Sources.Exists(s => s.IsExecutionClient && Array.IndexOf(s.Nodes, node) > 0);
        if (isSecond || node.IsSupernode || !node.Executes(_rollup.Tip)) return;
        if (_hasSlowNodes) node.MarkDelay = _random.Next(node.IsLight ? Math.Min(2 * _rollup.Plan.Epoch, 50) : 2);
        node.CompleteElSync(_rollup.Tip);
    }

    private void Sign(Transactions transactions, int slots)
    {
        if (transactions.HasInvalidMessage && !_rollup.Plan.HasInterop) return;
        _rollup.NextTransactions = transactions;
        _rollup.IgnoresL1Until = _rollup.Slot + slots;
    }

    private bool Roll(double chance) => _random.NextDouble() < chance;

    private T Pick<T>(params T[] values) => values[_random.Next(values.Length)];
}
