using OpSync.Codec.Primitives;
using OpSync.SimulationKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>
/// The worst setup for the proof of rule F1: the nodes behind one URL report marks, while L1 loses batches and the sequencer
/// leaves batched blocks. Inference keeps no history here, so its coincidences cannot occur, and no block may be finalized early.
/// </summary>
internal sealed class ProofScenario
{
    private const int Slots = 200;

    private readonly Random _random;
    private readonly DerivationWorld _world;
    private readonly Rollup _rollup;
    private readonly DerivingNode[] _nodes;
    private int _highestReported;

    private ProofScenario(int seed)
    {
        _random = new Random(seed);
        RollupPlan plan = new(
            Rollup.Never, Epoch: Pick(4, 8), OriginLag: Pick(4, 24), BatchInterval: Pick(10, 20, 50),
            ChallengeWindow: Pick(0, 0, 0, 15), Window: 3_600);
        _world = new DerivationWorld(plan, _random) { KeepsHistory = false };
        _rollup = _world.Rollup;
        _world.Options = _world.Options with { Signer = default(Address) };
        _world.Follower.Ranges.PageLength = 1_000;

        bool isSupernode = Roll(0.15);
        _nodes = [.. Enumerable.Range(0, Pick(1, 2)).Select(_ => CreateNode(isSupernode))];
        _world.Sources.Add(new DerivingSource("a", _nodes, ServesConfig: true));

        // Assumption 6 of ADR 10.
        _world.HasL1Endpoint = _nodes is not [{ SkipsParentCheck: false }];
    }

    /// <summary>The faults, in the order in which they do the most harm. Each takes a duration in slots.</summary>
    private (string Name, double Chance, Action<int> Inject)[] Faults =>
    [
        ("lost L1", _nodes.Length > 1 ? 0.5 : 0.1, slots => Pick(_nodes).NoL1Until = _rollup.Slot + slots),
        ("lost batch", 0.6, _ => LoseBatch()),
        ("batcher outage", 0.3, slots => StopBatcher(until: _rollup.Slot + slots)),
        ("sequencer fork", 0.3, Fork),
        ("source restart", _nodes.Length > 1 ? 0.2 : 0.6, _ => Pick(_nodes).Restart()),
        ("EL sync", 0.7, _ => CompleteElSync(Pick(_nodes))),
        ("late verification", 0.5, _ => DelayVerification(Pick(_nodes))),
    ];

    /// <returns>The violated check, or null.</returns>
    public static string? Run(int seed)
    {
        try
        {
            new ProofScenario(seed).Run();
            return null;
        }
        catch (SimulationException e)
        {
            return $"{SeedRun.SeedVariable}={seed} OPSYNC_TRACE=1: {e.Message}";
        }
    }

    private void Run()
    {
        while (_rollup.Slot < Slots)
        {
            Advance(1);
            bool hasNewBatch = _rollup.L1[^1].Batches.Length > 0;
            if (Roll(hasNewBatch ? 0.4 : 0.01)) InjectFaults();
        }
    }

    /// <summary>A single fault rarely defeats a condition of the proof, so they come in bursts.</summary>
    private void InjectFaults()
    {
        foreach ((string name, double chance, Action<int> inject) in Faults)
        {
            if (!Roll(chance)) continue;
            _world.Note($"fault: {name}");
            inject(Pick(10, 40, 40, 60));
            if (Roll(0.15)) Advance(Pick(1, 4));
        }
    }

    private void Advance(int slots)
    {
        for (; slots > 0; slots--)
        {
            _world.Run(1);
            _highestReported = Math.Max(_highestReported, _nodes.Max(static n => n.Finalized.Number));
            _world.Require(_world.FinalizedHeight <= _rollup.Reference.Finalized.Number, "block finalized before its batch");
            _world.Require(_world.FinalizedHeight <= _highestReported, "block finalized before the source has verified it");
        }
    }

    private DerivingNode CreateNode(bool isSupernode) => new(_rollup)
    {
        HasP2P = true,
        HasSafeHeadDatabase = true,
        IsSupernode = isSupernode,
        IsLight = !isSupernode && Roll(0.15),
        SkipsParentCheck = !isSupernode && Roll(0.2),
        StartDelay = Pick(0, 40, 40),
        L1Speed = Pick(4, int.MaxValue),
    };

    /// <summary>Assumption 7 of ADR 10: the batcher posts the lost blocks again before any later ones.</summary>
    private void LoseBatch()
    {
        _rollup.ReorgL1((_rollup.Slot % _rollup.Plan.BatchInterval) + 1);
        StopBatcher(until: _rollup.Slot + 2);
    }

    private void StopBatcher(int until) => _rollup.BatcherDownUntil = Math.Max(_rollup.BatcherDownUntil, until);

    /// <summary>The sequencer signs another branch, which the batcher does not post, until it notices the batched one.</summary>
    private void Fork(int slots)
    {
        int forkPoint = Math.Max(_rollup.Reference.Finalized.Number, _rollup.Tip.Number - Pick(5, 15));
        _rollup.Tip = _rollup.Tip.At(forkPoint);
        _rollup.IgnoresL1Until = _rollup.Slot + slots;
        StopBatcher(until: _rollup.IgnoresL1Until + 1);
        Advance(Pick(0, 3, 4));
    }

    /// <summary>With <c>--syncmode.offset-el-safe</c>, the mark is below the tip.</summary>
    private void CompleteElSync(DerivingNode node)
    {
        if (node.IsSupernode) return;
        node.CompleteElSync(_rollup.Tip.At(Math.Max(0, _rollup.Tip.Number - Pick(0, 0, 4, 8))));
    }

    /// <summary>An op-supernode that waits for another chain records local safe heads, and finalizes none.</summary>
    private void DelayVerification(DerivingNode node) => node.FinalizesL2 = !node.IsSupernode || Roll(0.5);

    private bool Roll(double chance) => _random.NextDouble() < chance;

    private T Pick<T>(params T[] values) => values[_random.Next(values.Length)];
}
