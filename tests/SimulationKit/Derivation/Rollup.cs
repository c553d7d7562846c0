using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.SimulationKit.Following;

namespace OpSync.SimulationKit.Derivation;

/// <summary>Simulates L1, the sequencer and the batcher. Time advances in L1 slots, with one L2 block per slot.</summary>
internal sealed class Rollup : IRollup
{
    public const int Never = int.MaxValue;

    private readonly Random _random;
    private readonly Dictionary<(RollupBlock, L1Block, Transactions, bool), RollupBlock> _built = [];
    private RollupBlock _batched;
    private RollupBlock? _previousStart;
    private int _reorgs;

    public Rollup(RollupPlan plan, Random random)
    {
        Plan = plan;
        _random = random;
        BlockTime first = new(0, plan.SlotMilliseconds);
        BlockTime[] blockTimes = plan.SpeedUp is { } change ? [first, new((ulong)change.Slot, change.Milliseconds)] : [first];
        Chain = new ChainSpec(
            1, new BlockId(0, FakeHash.Of(0)), 1_700_000_000, default, ForkSchedule.FromGenesis(Fork.Lagoon), blockTimes)
        {
            BatchWindow = (ulong)plan.Window,
            AltDaWindow = 2 * (ulong)plan.ChallengeWindow,
        };
        Tree = new BlockTree(Chain);
        Tip = new RollupBlock(
            new L2BlockRef(Chain.Genesis, default, Chain.GenesisTime, L1[0].Id, 0), null, L1[0], Transactions.Deposits);
        Blocks[Chain.Genesis.Hash] = Tip;
        _batched = Tip;
        Reference = new DerivingNode(this) { IsSupernode = true, Speed = Never };
    }

    public ChainSpec Chain { get; }

    public RollupPlan Plan { get; }

    public BlockTree Tree { get; }

    public Dictionary<Hash32, RollupBlock> Blocks { get; } = [];

    public List<L1Block> L1 { get; } = [new(0, [])];

    public List<RollupBlock> Invalid { get; } = [];

    /// <summary>The hardfork blocks that were built by the old rules.</summary>
    public HashSet<RollupBlock> OutdatedActivations { get; } = [];

    public Action<RollupBlock>? OnBuilt { get; set; }

    /// <summary>A healthy node, which defines the canonical chain.</summary>
    public DerivingNode Reference { get; }

    public int Slot => L1.Count - 1;

    public int FinalizedL1 { get; private set; }

    public RollupBlock Finalized => Reference.Finalized;

    public int HighestBatched { get; private set; }

    public RollupBlock Tip { get; set; }

    /// <summary>Probability that the batcher restarts and repeats its previous batch in the next span.</summary>
    public double OverlapChance { get; set; }

    public Transactions? NextTransactions { get; set; }

    public int HaltedUntil { get; set; }

    public int BatcherDownUntil { get; set; }

    public int L1StalledUntil { get; set; }

    /// <summary>Until this slot, the sequencer stays on its branch even if derivation has left it.</summary>
    public int IgnoresL1Until { get; set; }

    public ulong L1TimeOf(int number) => Chain.TimestampOf((ulong)number);

    /// <summary>Returns the number of slots in a duration, at the current block time.</summary>
    public int SlotsIn(TimeSpan time) => (int)Chain.BlocksIn(time, (ulong)Slot);

    public RollupBlock Build(RollupBlock parent, Transactions transactions, bool isOutdated = false)
    {
        L1Block origin = L1[Math.Max(0, parent.Number + 1 - Plan.OriginLag)];
        bool missesHardfork = isOutdated && parent.Number + 1 == Plan.Hardfork;
        if (_built.TryGetValue((parent, origin, transactions, missesHardfork), out RollupBlock? block)) return block;
        block = new RollupBlock(Tree.Extend(parent.Ref.Id) with { L1Origin = origin.Id }, parent, origin, transactions);
        Tree.Add(block.Ref);
        _built[(parent, origin, transactions, missesHardfork)] = block;
        Blocks[block.Ref.Id.Hash] = block;
        if (transactions.IsInvalid) Invalid.Add(block);
        if (missesHardfork) OutdatedActivations.Add(block);
        OnBuilt?.Invoke(block);
        return block;
    }

    public RollupBlock TrimToL1(RollupBlock block)
    {
        while (L1[block.Origin.Number] != block.Origin) block = block.Parent;
        return block;
    }

    public void ReorgL1(int depth)
    {
        _reorgs++;
        for (int number = Math.Max(FinalizedL1, Slot - depth) + 1; number <= Slot; number++)
            L1[number] = new L1Block(number, [], _reorgs);
        Tip = TrimToL1(Tip);
    }

    /// <summary>Advances one slot.</summary>
    /// <returns>The block that the sequencer gossips, or null.</returns>
    public RollupBlock? Step()
    {
        L1.Add(new L1Block(Slot + 1, MakeBatches(Slot + 1)));
        if (Slot >= L1StalledUntil) FinalizedL1 = Math.Max(0, ((Slot / Plan.Epoch) - 2) * Plan.Epoch);
        Reference.Step(null);
        if (Slot >= IgnoresL1Until)
        {
            _batched = Reference.Safe;
            if (!Tip.Contains(_batched)) Tip = _batched;
        }

        if (Slot < HaltedUntil) return null;
        for (int i = 0; i < 6 && Tip.Number < Slot; i++)
        {
            bool hasMessage = Plan.HasInterop && _random.NextDouble() < 0.3;
            Tip = Build(Tip, NextTransactions ?? new(hasMessage ? BlockContent.ExecutingMessage : BlockContent.Transactions));
            NextTransactions = null;
        }

        return Slot - Tip.Number <= 5 ? Tip : null;
    }

    private RollupBlock[][] MakeBatches(int slot)
    {
        RollupBlock start = _batched.CommonAncestor(Tip);
        bool isDue = slot % Plan.BatchInterval == 0 || start.Origin.Number + Plan.Window - 5 <= slot;
        int last = Math.Min(Tip.Number, slot - Plan.BatchBacklog);
        if (slot < BatcherDownUntil || !isDue || last <= start.Number) return [];

        // A restarted batcher begins at a stale safe head. A batch that repeats heights after a reorg is an overlap already.
        bool isRepeat = start.Number < HighestBatched;
        RollupBlock? stale = isRepeat ? null : _previousStart;
        _previousStart = isRepeat ? null : start;
        if (stale is not null && _random.NextDouble() < OverlapChance) start = stale.CommonAncestor(start);
        _batched = Tip.At(last);
        HighestBatched = Math.Max(HighestBatched, last);
        RollupBlock[] blocks = [.. Enumerable.Range(start.Number + 1, last - start.Number).Select(Tip.At)];
        return Plan.HasSpans ? [blocks] : [.. blocks.Chunk(1)];
    }
}
