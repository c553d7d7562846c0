using OpSync.Codec.Primitives;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// A restarted source derives again from its finalized head. Load balancers ban a replica whose safe head falls, so OpSync's must
/// fall only after a reorg.
/// </summary>
public sealed class SourceRestartTests
{
    private const int SlotsPerMinute = 5;

    private static readonly RollupPlan Plan = new(Rollup.Never, Epoch: 32, Window: 3_600);

    private readonly DerivationWorld _world = new(Plan, new Random(1));

    public SourceRestartTests() => _world.Options = _world.Options with { Signer = default(Address) };

    [Fact]
    public void Random_restarts_and_outages_lower_no_safe_head() => RunSeeds(10);

    [Long]
    [Fact]
    public void Random_restarts_and_outages_lower_no_safe_head_in_many_seeds() => RunSeeds(60);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Safe_head_is_held_while_all_sources_derive_again(int sources)
    {
        DerivingNode[] nodes = [.. Enumerable.Range(1, sources).Select(i => AddSource(startDelay: 30 * i))];
        int safe = RestartAt(200, nodes);
        Assert.Equal(safe, RunAndFindLowestSafe(250));
        Assert.Equal(_world.Rollup.Reference.Safe.Number, _world.SafeHeight);
    }

    [Fact]
    public void Source_that_has_missed_a_batch_lowers_no_safe_head_while_the_other_one_restarts()
    {
        AddSource(startDelay: 0).MissedL1Block = 160;
        DerivingNode healthy = AddSource(startDelay: 30);
        int safe = RestartAt(200, healthy);
        healthy.DownUntil = 220;
        Assert.Equal((199, 199), (safe, RunAndFindLowestSafe(150)));
    }

    /// <summary>Once the op-nodes' reports have expired, only the client reports the safe head, and it has no L1 head.</summary>
    [Fact]
    public void Execution_client_that_outlasts_two_op_nodes_does_not_end_the_hold()
    {
        DerivingNode[] opNodes = [AddSource(startDelay: 0), AddSource(startDelay: 0)];
        DerivingNode client = AddSource(startDelay: 30, isExecution: true);
        int safe = RestartAt(200, opNodes);
        Array.ForEach(opNodes, static n => n.DownUntil = 205);
        _world.RunUntil(204);
        client.Restart();
        Assert.InRange(RunAndFindLowestSafe(100), safe, int.MaxValue);
    }

    [Fact]
    public void Held_safe_head_is_not_finalized()
    {
        DerivingNode node = AddSource(startDelay: 300);
        int safe = RestartAt(200, node);
        _world.Run(250);
        Assert.True(_world.Rollup.Reference.Finalized.Number > safe);
        Assert.Equal((safe, node.Finalized.Number), (_world.SafeHeight, _world.FinalizedHeight));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Batch_that_L1_loses_during_the_restart_is_safe_until_the_source_has_passed_it(bool restartsOpSync)
    {
        DerivingNode node = AddSource(startDelay: 10);
        int safe = RestartAt(200, node);
        _world.Rollup.ReorgL1(1);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        while (node.CurrentL1.Number < 200)
        {
            Assert.Equal(safe, _world.SafeHeight);
            if (restartsOpSync && _world.Rollup.Slot == 215) _world.Restart();
            _world.Run(1);
        }

        _world.Run(4);
        Assert.Equal((199, 194), (safe, _world.SafeHeight));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Safe_head_that_an_L1_reorg_replaces_during_the_restart_is_not_held(bool hasGossip)
    {
        _world.Options = _world.Options with { Signer = hasGossip ? default(Address) : null };
        DerivingNode node = AddSource(startDelay: 100);
        RestartAt(200, node);
        RollupBlock safe = _world.Rollup.Reference.Safe;
        _world.Run(5);
        _world.Rollup.ReorgL1(20);
        _world.Run(5);
        Assert.True(safe.Diverges(_world.Rollup.Tip));
        Assert.InRange(_world.SafeHeight, 0, safe.CommonAncestor(_world.Rollup.Tip).Number);
        _world.Run(150);
        _world.Recover();
    }

    [Fact]
    public void Majority_that_has_passed_a_lost_batch_lowers_the_safe_head_while_a_third_source_restarts()
    {
        AddSource(startDelay: 0).L1Speed = int.MaxValue;
        AddSource(startDelay: 0).L1Speed = int.MaxValue;
        RestartAt(200, AddSource(startDelay: 100));
        _world.Rollup.ReorgL1(1);
        _world.Rollup.BatcherDownUntil = Rollup.Never;
        _world.Run(5);
        Assert.Equal(194, _world.SafeHeight);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Execution_client_lowers_the_safe_head_after_10_minutes(bool restartsOpSync)
    {
        DerivingNode node = AddSource(startDelay: 100, isExecution: true);
        int safe = RestartAt(200, node);
        _world.Run(5 * SlotsPerMinute);
        if (restartsOpSync) _world.Restart();
        Assert.Equal(safe, RunAndFindLowestSafe(5 * SlotsPerMinute));
        _world.Run(1);
        Assert.Equal(node.Safe.Number, _world.SafeHeight);
    }

    [Fact]
    public void Outage_of_an_execution_client_does_not_count_toward_the_10_minutes()
    {
        DerivingNode node = AddSource(startDelay: 0, isExecution: true);
        int safe = RestartAt(200, node);
        node.DownUntil = 200 + (20 * SlotsPerMinute);
        Assert.Equal(safe, RunAndFindLowestSafe(40 * SlotsPerMinute));
    }

    private static void RunSeeds(int count)
    {
        string faults = SeedRun.Play(count, RunSeed);
        Assert.True(faults.Length == 0, faults);
    }

    private static string? RunSeed(int seed)
    {
        Random random = new(seed);
        DerivationWorld world = new(Plan with { Epoch = Pick(4, 32), BatchInterval = Pick(1, 5, 40) }, random);
        world.Options = new FollowOptions
        {
            Signer = random.Next(2) == 0 ? default(Address) : null,
            Finality = Pick(FinalityMode.Proven, FinalityMode.Proven, FinalityMode.Source),
        };
        foreach (int index in Enumerable.Range(0, Pick(1, 1, 2, 3)))
            world.Sources.Add(new DerivingSource($"{index}", [.. Enumerable.Range(0, Pick(1, 2)).Select(_ => CreateNode())]));

        world.Run(1);
        for (int safe = 0; world.Rollup.Slot < 300; safe = world.SafeHeight)
        {
            if (random.NextDouble() < 0.06) InjectFault(Pick([.. world.Nodes]), Pick(0, 1, 5, 30));
            world.Run(1);
            if (world.SafeHeight < safe) return $"{SeedRun.SeedVariable}={seed}: safe head falls in slot {world.Rollup.Slot}";
        }

        return null;

        T Pick<T>(params T[] values) => values[random.Next(values.Length)];

        DerivingNode CreateNode() => new(world.Rollup)
        {
            HasP2P = Pick(true, false),
            IsLight = Pick(true, false),
            Confirmations = Pick(0, 4),
            StartDelay = Pick(0, 3, 30),
            L1Speed = Pick(2, 8, int.MaxValue),
        };

        void InjectFault(DerivingNode node, int slots)
        {
            int fault = random.Next(5);
            if (fault == 0) world.Restart(slots);
            if (fault == 1) world.NoGossipUntil = world.Rollup.Slot + slots;
            if (fault >= 2) node.DownUntil = world.Rollup.Slot + slots;
            if (fault >= 3) node.Restart();
        }
    }

    private DerivingNode AddSource(int startDelay, bool isExecution = false)
    {
        DerivingNode node = new(_world.Rollup) { HasP2P = true, StartDelay = startDelay, L1Speed = 3 };
        _world.Sources.Add(new DerivingSource($"{_world.Sources.Count}", [node], isExecution, ServesConfig: true));
        return node;
    }

    /// <returns>OpSync's safe height before the restart.</returns>
    private int RestartAt(int slot, params DerivingNode[] nodes)
    {
        _world.RunUntil(slot);
        Array.ForEach(nodes, static n => n.Restart());
        return _world.SafeHeight;
    }

    private int RunAndFindLowestSafe(int slots)
    {
        int lowest = _world.SafeHeight;
        for (; slots > 0; slots--)
        {
            _world.Run(1);
            lowest = Math.Min(lowest, _world.SafeHeight);
        }

        return lowest;
    }
}
