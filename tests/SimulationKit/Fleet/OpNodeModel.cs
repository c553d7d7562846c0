using OpSync.Codec.Primitives;

namespace OpSync.SimulationKit.Fleet;

/// <summary>A consensus client implementation.</summary>
internal enum OpNodeKind
{
    /// <summary>op-node: reports its execution client's head, and accepts only blocks that extend it.</summary>
    OpNode,

    /// <summary>
    /// base-consensus and kona-node: report no heads after startup until a block arrives, then report that block even if the
    /// execution client lacks its parent.
    /// </summary>
    Base,

    /// <summary>The same clients since summer 2026, which also ignore blocks at or below the reported head.</summary>
    NewBase,
}

/// <summary>Models an op-node and its execution client as seen by a driver that submits payloads.</summary>
/// <remarks>
/// <code>
/// Behavior                                               Evidence
/// op-node queues payloads, and executes only children    op-node: PayloadsQueue, CLSync
/// op-node in EL sync reports a block that it lacks       op-node: EngineController.InsertUnsafePayload
/// A reset returns to the blocks that L1 supports         op-node: FindL2Heads
/// A light node below its source ignores payloads         Seen with op-node v1.19; no recording
/// base-consensus has no heads, then reports any block    Seen with base-consensus of March 2026; no recording
/// It accepts a lower block of another branch             The same
/// <see cref="OpNodeKind.NewBase"/>, and kona-node        Unverified
/// </code>
/// </remarks>
internal sealed class OpNodeModel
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

    /// <summary>
    /// True while the node runs with <c>--syncmode=execution-layer</c> and its client has executed no received block. It then
    /// reports each newer block as its head immediately, ignores lower ones, and leaves missing blocks to EL peers, which its
    /// client does not have.
    /// </summary>
    public bool IsLeavingSync { get; set; }

    /// <summary>The safe block of the source that a light op-node follows; null for a full node. While its client is below that
    /// block, it reports the block as its head and ignores payloads and resets.</summary>
    public BlockId? FollowedSafe { get; set; }

    /// <summary>The execution client's latest block.</summary>
    public BlockId Executed { get; private set; }

    /// <summary>The reported head; null if there is none.</summary>
    public BlockId? Head { get; private set; }

    /// <summary>Whether the node reports a safe block.</summary>
    public bool HasSafe { get; private set; }

    /// <summary>The client name as OpSync detects it.</summary>
    public string Name => _kind == OpNodeKind.OpNode ? "op-node" : "";

    /// <summary>Blocks that L1 does not support any more.</summary>
    public HashSet<Hash32> Dead { get; } = [];

    /// <summary>Number of resets.</summary>
    public int Resets { get; private set; }

    /// <summary>Peak number of queued payloads.</summary>
    public int WaitingMax { get; private set; }

    /// <summary>Returns the execution client's block at a height, or null.</summary>
    public BlockId? At(ulong number)
    {
        (BlockId Id, Hash32 Parent) block = _blocks[Executed.Hash];
        while (block.Id.Number > number) block = _blocks[block.Parent];
        return block.Id.Number == number ? block.Id : null;
    }

    /// <summary>Restarts the node. Its execution client keeps its blocks.</summary>
    public void Restart()
    {
        _waiting.Clear();
        (Head, HasSafe) = _kind == OpNodeKind.OpNode ? (Executed, true) : ((BlockId?)null, false);
    }

    /// <summary>Drops the execution client's latest blocks.</summary>
    public void Lose(int count) => Executed = At(Executed.Number - Math.Min(Executed.Number, (ulong)count))!.Value;

    /// <summary>Handles <c>admin_postUnsafePayload</c>.</summary>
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

    /// <summary>Processes op-node's payload queue.</summary>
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
