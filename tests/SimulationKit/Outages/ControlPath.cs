using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit.Following;
using OpSync.SimulationKit.Nodes;
using OpSync.Sync.Heads;
using OpSync.Sync.Heads.ForkChoice;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Outages;

/// <summary>The store, backfill and production fork choice that the silos of an <see cref="OutageWorld"/> share.</summary>
internal sealed class ControlPath : IFedChain
{
    private readonly OutageWorld _world;
    private readonly StoredChain _rows = new();
    private readonly SimHeadRanges _ranges;
    private readonly List<L2BlockRef> _unreported = [];
    private PersistedHeadState _written = new();

    public ControlPath(OutageWorld world)
    {
        _world = world;
        Store = new SimHeadStore(_rows, world.Tree, Replacements);
        _ranges = new SimHeadRanges(_rows, world.Tree.Find, Store.Call);
        Restart();
    }

    public SimHeadStore Store { get; }

    public HashSet<Hash32> Replacements { get; } = [];

    public HeadReconciler Reconciler { get; private set; } = null!;

    public bool CanWrite => _world.Outage is null or OutageKind.HeadGrainDown or OutageKind.SiloIsolated;

    public BlockId Genesis => _world.Tree.Chain.Genesis;

    public BlockId? Stored => Reconciler.Heads.IsUnconfirmed ? null : Reconciler.Heads.ContiguousHead;

    public BlockId? Safe => Reconciler.Heads.Safe?.Id;

    public BlockId? Finalized => Reconciler.Heads.Finalized?.Id;

    public CanonicalEntry? At(ulong number) => _rows.Find(number);

    public Hash32? ParentOf(Hash32 hash) => _rows.Has(hash) ? _world.Tree.Find(hash)?.ParentHash : null;

    /// <summary>Starts fork choice from its persisted state.</summary>
    public void Restart()
    {
        FollowOptions following = new() { Depth = FollowOptions.All, Signer = default(Address) };
        Reconciler = new HeadReconciler(_world.Tree.Chain, following, Store, _ranges, Write, _written, _world.Scheduler.Steady);
    }

    public void OnGossip(L2BlockRef block)
    {
        if (CanWrite) _rows.AppendGossiped(block, Reconciler.RequiresAncestryCheck);
        _unreported.Add(block);
    }

    /// <summary>Runs backfill and a reconcile pass. All their calls complete synchronously.</summary>
    public async Task TickAsync()
    {
        if (!CanWrite || _world.Outage == OutageKind.HeadGrainDown) return;
        foreach (L2BlockRef block in _unreported.TakeLast(64))
        {
            await Reconciler.OnSignedBlockAsync(block, _world.Scheduler.Steady);
        }

        _unreported.Clear();
        if (_ranges.Advance()) Reconciler.Wake();
        await Reconciler.TickAsync(_world.Scheduler.Steady);
    }

    private ValueTask Write(PersistedHeadState record)
    {
        _written = record;
        return default;
    }
}
