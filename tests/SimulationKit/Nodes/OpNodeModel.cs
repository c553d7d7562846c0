using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Which program an op-node is.</summary>
public enum OpNodeKind
{
    /// <summary>op-node: it names what its execution client has, and takes nothing that does not build on that.</summary>
    OpNode,

    /// <summary>base-consensus, and kona-node: it has no heads after a start until a block comes, and names that one whether or
    /// not its client has the one before.</summary>
    Base,

    /// <summary>The same since the summer of 2026: it takes nothing at or below the head that it names.</summary>
    NewBase,
}

/// <summary>An op-node with its execution client, as far as somebody sees it who hands blocks over.</summary>
public sealed class OpNodeModel
{
    private readonly OpNodeKind _kind;
    private readonly Dictionary<Hash32, (BlockId Id, Hash32 Parent)> _blocks = [];
    private readonly Dictionary<ulong, (BlockId Id, Hash32 Parent)> _waiting = [];

    public OpNodeModel(BlockId genesis, OpNodeKind kind = OpNodeKind.OpNode)
    {
        _blocks[genesis.Hash] = (genesis, default);
        (_kind, Executed) = (kind, genesis);
        Restart();
    }

    /// <summary>True while it runs with <c>--syncmode=execution-layer</c> and its client has executed nothing that it got: it
    /// names each newer block at once, takes none below that, and leaves the missing ones to peers that its client does not
    /// have.</summary>
    public bool IsLeavingSync { get; set; }

    /// <summary>The safe block of the source that a light op-node follows; null for a full node. While its client is below that
    /// block, it reports the block as its head and ignores payloads and resets.</summary>
    public BlockId? FollowedSafe { get; set; }

    /// <summary>The newest block of its execution client.</summary>
    public BlockId Executed { get; private set; }

    /// <summary>The head that it names; null if it knows none.</summary>
    public BlockId? Head { get; private set; }

    /// <summary>Whether it names a safe block.</summary>
    public bool HasSafe { get; private set; }

    /// <summary>The name by which OpSync knows it.</summary>
    public string Name => _kind == OpNodeKind.OpNode ? "op-node" : "";

    /// <summary>Blocks that L1 does not support any more.</summary>
    public HashSet<Hash32> Dead { get; } = [];

    /// <summary>Times that it was reset.</summary>
    public int Resets { get; private set; }

    /// <summary>Most blocks that waited for their turn.</summary>
    public int WaitingMax { get; private set; }

    /// <summary>Its client's block of a height, or null.</summary>
    public BlockId? At(ulong number)
    {
        (BlockId Id, Hash32 Parent) block = _blocks[Executed.Hash];
        while (block.Id.Number > number) block = _blocks[block.Parent];
        return block.Id.Number == number ? block.Id : null;
    }

    /// <summary>It begins anew. Its client keeps what it has.</summary>
    public void Restart()
    {
        _waiting.Clear();
        (Head, HasSafe) = _kind == OpNodeKind.OpNode ? (Executed, true) : ((BlockId?)null, false);
    }

    /// <summary>Its client lost its newest blocks.</summary>
    public void Lose(int count) => Executed = At(Executed.Number - Math.Min(Executed.Number, (ulong)count))!.Value;

    /// <summary><c>admin_postUnsafePayload</c>, and what comes of it.</summary>
    public void Take(BlockId id, Hash32 parent)
    {
        if (FollowedSafe?.Number > Executed.Number) return;
        if (IsLeavingSync)
        {
            if (id.Number <= Head?.Number) return;
            Head = id;
            if (!_blocks.ContainsKey(parent)) return;
            _blocks[id.Hash] = (id, parent);
            (Executed, IsLeavingSync) = (id, false);
            return;
        }

        if (_kind == OpNodeKind.OpNode)
        {
            if (id.Number > Executed.Number) _waiting[id.Number] = (id, parent);
            WaitingMax = Math.Max(WaitingMax, _waiting.Count);
            return;
        }

        bool isOld = id.Number <= Head?.Number || id.Number == Head?.Number + 1 && parent != Head?.Hash;
        if (_kind == OpNodeKind.NewBase && isOld) return;
        Head = id;
        if (!_blocks.ContainsKey(parent)) return;
        _blocks[id.Hash] = (id, parent);
        (Executed, HasSafe) = (id, true);
    }

    /// <summary>op-node looks at what waits.</summary>
    public void Work()
    {
        while (_waiting.Remove(Executed.Number + 1, out (BlockId Id, Hash32 Parent) next))
        {
            if (next.Parent != Executed.Hash) continue;
            _blocks[next.Id.Hash] = next;
            Executed = next.Id;
        }

        if (_kind == OpNodeKind.OpNode && !IsLeavingSync) Head = Executed;
        if (FollowedSafe?.Number > Executed.Number) Head = FollowedSafe;
    }

    /// <summary><c>admin_resetDerivationPipeline</c>.</summary>
    /// <returns>False if it has no such method.</returns>
    public bool Reset()
    {
        if (_kind != OpNodeKind.OpNode) return false;
        Resets++;
        _waiting.Clear();
        while (Dead.Contains(Executed.Hash)) Executed = _blocks[_blocks[Executed.Hash].Parent].Id;
        Head = Executed;
        return true;
    }
}
