using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Tip;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Detects a node that another driver keeps on a non-canonical branch, where its head still looks current.</summary>
internal sealed class NodeBranchMonitor(NodeServices silo)
{
    /// <summary>In an ordinary reorg, all nodes differ from fork choice for a moment. That must not drain the fleet.</summary>
    private static readonly TimeSpan ReorgGracePeriod = TimeSpan.FromSeconds(3);

    /// <summary>A port's head can be this old: a proxy may cache it, and its poll waits for an unreachable Engine API.</summary>
    private static readonly TimeSpan PolledHeadAgeMax = TimeSpan.FromSeconds(10);

    /// <summary>If its latest stored block is older, OpSync may be the one that has missed a reorg.</summary>
    private static readonly TimeSpan StoredAgeMax = TimeSpan.FromSeconds(10);

    /// <summary>Maximum number of excluded blocks that one check requests.</summary>
    private const int RootsMax = 4;

    private (long At, BlockId? Stored)? _divergence;
    private BlockId? _stoppedAt;
    private bool _isRestored;   // an earlier activation has proven the divergence
    private BlockId? _wrongBlock;   // the latest evidence against the node's branch

    public bool IsExcluded { get; private set; }

    /// <summary>True if the sequencer merely reorged the node's branch: no block of it is excluded, and it has ended.</summary>
    public bool IsReorgedOut { get; private set; }

    /// <summary>The latest head that was merely reorged out. It is stored, because finality removes the evidence.</summary>
    public BlockId? ReorgedOutHead { get; set; }

    /// <summary>The evidence for an exclusion other than a mere reorg. It is stored, so that no restart lifts it.</summary>
    public BranchExclusion? Exclusion =>
        IsExcluded && !IsReorgedOut && _wrongBlock is { } block ? new BranchExclusion(block, _stoppedAt) : null;

    /// <summary>Excludes the node until a check shows that it has left its branch.</summary>
    public void Restore(BranchExclusion exclusion)
    {
        if (IsExcluded) return;
        _wrongBlock = exclusion.WrongBlock;
        _stoppedAt = exclusion.StoppedAt;
        _isRestored = true;
        IsExcluded = true;
    }

    /// <param name="head">The node's head; null if it is unknown, or known to be canonical.</param>
    public async Task CheckAsync(NodeAddress port, ChainSpec chain, BlockId? head, CancellationToken stop)
    {
        HeadsReport? heads = silo.Targets.Latest(port.ChainId);
        if (head is not { } block || block == heads?.Stored
            || silo.Links.GetTip(port.ChainId).Relate(block) == TipRelation.Linked)
        {
            Clear();
            return;
        }

        if (heads is null)
        {
            if (await HasLeftWrongBlockAsync(port, block, stop)) Clear();
            return;
        }

        bool? hasExcluded = await HasExcludedBlockAsync(port, block, heads, stop);
        bool? hasDiverged = hasExcluded == false ? await DiffersFromStoreAsync(port, chain, block, heads, stop) : hasExcluded;
        if (hasDiverged == false || (hasDiverged is null && await HasLeftWrongBlockAsync(port, block, stop))) Clear();
        if (hasDiverged != true) return;   // a failed call changes nothing

        RecordDivergence(port.ChainId, chain, block, heads, hasExcludedBlock: hasExcluded == true);
    }

    private void RecordDivergence(ulong chainId, ChainSpec chain, BlockId block, HeadsReport heads, bool hasExcludedBlock)
    {
        // The stored branch disproves another one only if it is still growing.
        _divergence ??= (silo.Time.GetTimestamp(), heads.Stored);
        bool isProven = hasExcludedBlock || heads.Stored != _divergence.Value.Stored;
        IsExcluded = _isRestored || (isProven && silo.Time.GetElapsedTime(_divergence.Value.At) >= ReorgGracePeriod);

        // Fork choice also excludes a reorged branch once it has finalized a block beside it, which shows no fault in its blocks.
        bool isSuperseded = (IsReorgedOut || block == ReorgedOutHead) && _wrongBlock?.Number <= heads.Finalized?.Id.Number;
        if (IsPolledLate(chain.TimeOf(block.Number), _divergence.Value.At)) _stoppedAt = block;
        TrackBranchEnd(chainId, block, isRejected: hasExcludedBlock && !isSuperseded);
        if (IsReorgedOut) ReorgedOutHead = block;
        else if (IsExcluded && heads.Finalized is not null) ReorgedOutHead = null;
    }

    /// <summary>True if the node may have had a block before its branch diverged, although no poll showed it.</summary>
    private bool IsPolledLate(DateTimeOffset blockTime, long divergedAt)
    {
        TimeSpan elapsed = silo.Time.GetElapsedTime(divergedAt);
        return !_isRestored && elapsed < PolledHeadAgeMax && blockTime <= silo.Time.GetUtcNow() - elapsed;
    }

    private void TrackBranchEnd(ulong chainId, BlockId block, bool isRejected)
    {
        // A node that extends the branch with unsigned blocks derives its own chain, for example after a missed hardfork.
        // During the grace period, the polled head may still be from before the branch's last block.
        bool isSigned = silo.Links.GetTip(chainId).Find(block) is not null;
        if (_stoppedAt is null || !IsExcluded || isSigned) _stoppedAt = block;
        IsReorgedOut = IsExcluded && !isRejected && block.Number <= _stoppedAt.Value.Number;
    }

    private void Clear()
    {
        _divergence = null;
        _stoppedAt = null;
        _wrongBlock = null;
        _isRestored = false;
        IsExcluded = false;
        IsReorgedOut = false;
    }

    private async Task<bool?> HasExcludedBlockAsync(NodeAddress port, BlockId head, HeadsReport heads, CancellationToken stop)
    {
        IEnumerable<BlockId> roots = (heads.Excluded ?? []).Where(root => root.Number <= head.Number);
        foreach (BlockId root in roots.OrderByDescending(static root => root.Number).Take(RootsMax))
        {
            NodeStepResult result = await ReadBlockAsync(port, root.Number, stop);
            if (result is NodeStepResult.Failed) return null;
            if (result is not NodeStepResult.Compared compared || compared.Theirs != root) continue;

            _wrongBlock = root;
            return true;
        }

        return false;
    }

    private async Task<bool?> DiffersFromStoreAsync(
        NodeAddress port, ChainSpec chain, BlockId head, HeadsReport heads, CancellationToken stop)
    {
        if (heads.Stored is not { } top) return false;
        bool isCurrent = silo.Time.GetUtcNow() - chain.TimeOf(top.Number + 1) <= StoredAgeMax;
        if (!isCurrent && !IsExcluded) return false;
        NodeStepResult result = await silo.Links.DoAsync(port, new NodeStep.Compare(Math.Min(head.Number, top.Number)), stop);
        if (result is not NodeStepResult.Compared { Theirs: { } theirs, Ours: { } ours }) return null;

        if (theirs != ours) _wrongBlock = theirs;
        return theirs != ours;
    }

    /// <summary>While the store is unavailable, only this shows that the evidence against the node is out of date.</summary>
    private async Task<bool> HasLeftWrongBlockAsync(NodeAddress port, BlockId head, CancellationToken stop)
    {
        if (_wrongBlock is not { } wrong) return false;
        if (head.Number < wrong.Number) return true;

        NodeStepResult result = await ReadBlockAsync(port, wrong.Number, stop);
        return result is NodeStepResult.Compared { Theirs: { } theirs } && theirs != wrong;
    }

    private Task<NodeStepResult> ReadBlockAsync(NodeAddress port, ulong number, CancellationToken stop) =>
        silo.Links.DoAsync(port, new NodeStep.Compare(number) { Store = StoreAccess.None }, stop);
}
