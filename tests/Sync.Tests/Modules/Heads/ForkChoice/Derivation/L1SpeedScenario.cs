using OpSync.SimulationKit;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// The worst setup for the age limit of rule F1: one source and no gossip, on an L1 with any block time, which may speed up.
/// Only the age of its forced blocks reveals that the source has diverged. The finality mode is the default.
/// </summary>
internal sealed class L1SpeedScenario
{
    private static readonly uint[] BlockMilliseconds = [200, 1_000, 2_000, 3_000, 6_000, 12_000];

    private readonly Random _random;
    private readonly DerivationWorld _world;
    private readonly Rollup _rollup;

    private L1SpeedScenario(int seed, bool isHealthy, FinalityMode? mode = null)
    {
        _random = new Random(seed);
        uint milliseconds = BlockMilliseconds[seed % BlockMilliseconds.Length];
        int window = milliseconds < 1_000 ? 600 : 150;

        // The longest interval lets a safe block pass the age limit before the next batch.
        int interval = Pick(window / 30, window / 8, window * 6 / 10);
        RollupPlan plan = new(Hardfork: (2 * window) + _random.Next(window), BatchInterval: interval, Window: window);
        plan = milliseconds < 6_000 && Roll(0.5)
            ? plan with { SpeedUp = (plan.Hardfork + Pick(-window, 0, window / 2), milliseconds) }
            : plan with { SlotMilliseconds = milliseconds };
        _world = new DerivationWorld(plan, _random) { EstimatesL1Finality = Roll(0.5), Options = new() { Finality = mode } };
        _world.Follower.Ranges.PageLength = 1_000;
        _rollup = _world.Rollup;
        DerivingNode node = new(_rollup) { IsOutdated = !isHealthy, HasP2P = Roll(0.5), Speed = int.MaxValue };
        _world.Sources.Add(new DerivingSource("a", [node], IsExecutionClient: Roll(0.7)));
    }

    /// <summary>Runs a source that misses the hardfork, and is repaired after it has forced blocks for 4 windows.</summary>
    /// <returns>The violated check, or null.</returns>
    public static string? RunDiverged(int seed) => Check(seed, () => new L1SpeedScenario(seed, isHealthy: false).Diverge());

    /// <summary>Runs a healthy source in both finality modes.</summary>
    /// <returns>The violated check, or null.</returns>
    public static string? RunHealthy(int seed) =>
        Check(seed, () => new L1SpeedScenario(seed, isHealthy: true).Compare(new(seed, isHealthy: true, FinalityMode.Source)));

    private static string? Check(int seed, Action run)
    {
        try
        {
            run();
            return null;
        }
        catch (SimulationException e)
        {
            return $"{SeedRun.SeedVariable}={seed} OPSYNC_TRACE=1: {e.Message}";
        }
    }

    private void Diverge()
    {
        _world.RunUntil(_rollup.Plan.Hardfork + (5 * _rollup.Plan.Window));
        _world.Run(_world.EstimatesL1Finality ? _rollup.SlotsIn(TimeSpan.FromMinutes(10)) : 0);
        _world.Require(_world.Nodes.Single().Finalized.Diverges(_rollup.Tip), "the source has finalized no dead block");
        _world.Recover();
    }

    /// <summary>Checks that a block from after the speed-up is finalized, and never later in the mode <c>source</c>.</summary>
    private void Compare(L1SpeedScenario inSourceMode)
    {
        RollupPlan plan = _rollup.Plan;
        int target = plan.Hardfork + plan.Window;
        while (_world.FinalizedHeight < target)
        {
            _world.Run(1);
            inSourceMode._world.Run(1);
            _world.Require(inSourceMode._world.FinalizedHeight >= _world.FinalizedHeight, "the mode source is later than proven");

            // The batch, its confirmation, two steps of growth, and the estimate of L1 finality.
            int deadline = target + (5 * plan.BatchInterval) + (3 * plan.Epoch) + _rollup.SlotsIn(TimeSpan.FromMinutes(11));

            // As in the recovery, rare batches of an execution client can look like repeated execution-layer syncs.
            if (_world.Sources[0].IsExecutionClient && plan.BatchInterval > plan.Epoch) deadline += _world.WindowEndSlots;
            _world.Require(_rollup.Slot < deadline, "finality of a healthy source stalls");
        }
    }

    private bool Roll(double chance) => _random.NextDouble() < chance;

    private T Pick<T>(params T[] values) => values[_random.Next(values.Length)];
}
