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
    private readonly Follower _follower;
    private readonly List<L2BlockRef> _unreported = [];

    public ControlPath(OutageWorld world)
    {
        _world = world;
        _follower = new Follower(world.Tree, world.Tree.Find);
        Restart();
    }

    public SimHeadStore Store => _follower.Store;

    public HashSet<Hash32> Replacements => _follower.DepositOnly;

    public HeadReconciler Reconciler => _follower.Reconciler;

    public bool CanWrite => _world.Outage is null or OutageKind.HeadGrainDown or OutageKind.SiloIsolated;

    public BlockId Genesis => _world.Tree.Chain.Genesis;

    public BlockId? Stored => Reconciler.Heads.IsUnconfirmed ? null : Reconciler.Heads.ContiguousHead;

    public BlockId? Safe => Reconciler.Heads.Safe?.Id;

    public BlockId? Finalized => Reconciler.Heads.Finalized?.Id;

    public CanonicalEntry? At(ulong number) => _follower.Rows.Find(number);

    public Hash32? ParentOf(Hash32 hash) => _follower.Rows.Has(hash) ? _world.Tree.Find(hash)?.ParentHash : null;

    /// <summary>Starts fork choice from its persisted state.</summary>
    public void Restart()
    {
        FollowOptions following = new() { Depth = FollowOptions.All, Signer = default(Address) };
        _follower.Start(following, _world.Scheduler.Steady);
    }

    public void OnGossip(L2BlockRef block)
    {
        if (CanWrite) _follower.StoreGossip(block);
        _unreported.Add(block);
    }

    /// <summary>Runs backfill and a reconcile pass.</summary>
    public void Tick()
    {
        if (!CanWrite || _world.Outage == OutageKind.HeadGrainDown) return;
        foreach (L2BlockRef block in _unreported.TakeLast(64)) _follower.ReportSigned(block, _world.Scheduler.Steady);
        _unreported.Clear();
        _follower.Backfill();
        _follower.Reconcile(_world.Scheduler.Steady);
    }
}
