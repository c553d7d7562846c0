using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Following;

/// <summary>
/// An execution client driven by a service. It receives the heads published by the reconcile pass, and its executed and rejected
/// blocks become fork choice inputs. It crashes occasionally and may not support the simulation's hardfork.
/// </summary>
internal sealed class FollowClient : INodeStore
{
    private readonly GossipWorld _world;
    private readonly FollowNode _node;
    private readonly string _name;

    public FollowClient(GossipWorld world, FollowNode node, string name)
    {
        (_world, _node, _name) = (world, node, name);

        // op-geth cannot follow a reorg below the states that it keeps; an operator has to rewind it.
        bool hasDeepReorgs = world.Plan.HasGhosts || (ulong)world.Plan.ReorganisedMax > ClientModel.StatesMax / 2;
        ClientKind[] kinds = hasDeepReorgs ? [ClientKind.Reth, ClientKind.Nethermind] : Enum.GetValues<ClientKind>();
        ClientKind kind = kinds[world.Random.Next(kinds.Length)];
        Model = new ClientModel(Genesis, kind, world.Random) { Clock = () => Scheduler.Wall };
        ulong has = world.Tip.Id.Number - (ulong)world.Random.Next((int)Math.Min(50, world.Tip.Id.Number));
        foreach (L2BlockRef block in Down(world.Tree.Ancestor(world.Tip, has), 1).Reverse())
            Model.NewPayload(block.Id, block.ParentHash);
        Model.Choose(world.Tree.Ancestor(world.Tip, has).Id, null, null);
        if (world.Random.Next(2) == 0) Model.OutdatedFrom = world.Plan.UpgradeAt;

        Feed = new ClientFeed(world, node, this);
    }

    public ClientModel Model { get; }

    public ClientFeed Feed { get; }

    public BlockId Genesis => _world.Chain.Genesis;

    /// <summary>The highest stored block up to which the chain is contiguous.</summary>
    public BlockId? Stored => _node.IsUnsure ? null : _node.Heads.ContiguousHead;

    private EventScheduler Scheduler => _world.Scheduler;

    public override string ToString() => _name;

    ValueTask<CanonicalEntry?> INodeStore.FindAsync(ulong number) => new(At(number));

    ValueTask<ulong> INodeStore.FindRunEndAsync(ulong number)
    {
        while (At(number + 1) is { Rank: >= TrustRank.Signed } next && ParentOf(next.Hash) == At(number)?.Hash) number++;
        return new ValueTask<ulong>(number);
    }

    ValueTask<StoredBlock?> INodeStore.GetAsync(BlockId block) =>
        new(ParentOf(block.Hash) is { } parent ? new StoredBlock(block.Number, block.Hash, parent, 0, default) : null);

    ValueTask<IReadOnlyList<BlockLink>> INodeStore.ReadLinksAsync(BlockRange range)
    {
        List<BlockLink> blocks = [];
        for (ulong n = range.First; n <= range.Last && At(n) is { Rank: >= TrustRank.Signed } row; n++)
            blocks.Add(new BlockLink(new BlockId(n, row.Hash), ParentOf(row.Hash)!.Value));
        return new ValueTask<IReadOnlyList<BlockLink>>(blocks);
    }

    /// <summary>Checks an update before the client applies it.</summary>
    public void OnForkchoiceUpdate(NodeStep.UpdateForkchoice heads)
    {
        if (heads.Finalized is { } final) _node.Checks.OnFinal(final);
        L2BlockRef head = _world.Tree.Find(heads.Head.Hash) ?? new L2BlockRef(Genesis, default, 0, null, 0);
        foreach (BlockId? named in (BlockId?[])[heads.Safe, heads.Finalized])
        {
            if (named is { Number: > 0 } below && _world.Tree.Ancestor(head, below.Number).Id != below)
                throw new SimulationException($"{this} was sent the head {heads.Head} and {below}, not its ancestor");
        }

        // The chain's safe head may have been lower when the update was built.
        if (Model.Safe is { } had && heads.Tags.Safe?.Number < had.Number && _node.LowestRecentSafe >= had.Number
            && _world.Tree.Ancestor(head, had.Number).Id == had)
            throw new SimulationException($"{this} was sent the safe head {heads.Tags.Safe}, although it has {had}");
    }

    /// <summary>Kills the client, which loses its latest blocks and restarts after the given time.</summary>
    public void Kill(TimeSpan time)
    {
        _world.Trace.Add(Scheduler.Now, "killed", _name, 0, time);
        Feed.Calls.Die();
        Model.Restart(_world.Random.Next(4));
        Scheduler.AfterAnyway(time, () => Feed.Calls.IsUp = true);
    }

    /// <summary>Upgrades the client to a version that supports the hardfork.</summary>
    public void Upgrade()
    {
        (Model.OutdatedFrom, Feed.Calls.Program) = (null, new NodeSoftwareInfo(Model.Name, "new"));
        Kill(TimeSpan.FromSeconds(_world.Random.Next(1, 20)));
    }

    /// <summary>Simulates a range that backfills the blocks that the client needs below the stored ones.</summary>
    public void Backfill(NodeStep.Fetch wanted)
    {
        if (Stored is not { } top || _world.Fetch(_node, top.Hash) is not { } anchor) return;
        foreach (L2BlockRef block in Down(anchor, wanted.First)) _node.Store.Append(block.Id, block.ParentHash, TrustRank.Signed);
    }

    private CanonicalEntry? At(ulong number) => _node.Store.Find(number);

    private Hash32? ParentOf(Hash32 hash) => _node.Store.Has(hash) ? _world.Tree.Find(hash)?.ParentHash : null;

    private IEnumerable<L2BlockRef> Down(L2BlockRef top, ulong first)
    {
        for (L2BlockRef? at = top; at is { } block && block.Id.Number >= first; at = _world.Tree.Find(block.ParentHash))
            yield return block;
    }
}
