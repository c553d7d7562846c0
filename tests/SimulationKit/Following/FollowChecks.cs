using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Sync.Chains;

namespace OpSync.SimulationKit.Following;

/// <summary>Invariants for one service, checked at every step and independent of the fork choice logic.</summary>
internal sealed class FollowChecks(GossipWorld world, FollowNode node)
{
    private readonly HashSet<Hash32> _trusted = [];
    private readonly List<(Address Signer, DateTimeOffset At)> _signers = [];
    private readonly HashSet<BlockId> _final = [];
    private BlockId? _whole;

    /// <summary>Records that the service read a new signer from L1. After a crash it may read the same one again.</summary>
    public void OnSignerRead(Address signer)
    {
        if (_signers.Count > 0 && _signers[^1].Signer == signer) _signers.RemoveAt(_signers.Count - 1);
        _signers.Add((signer, node.Now));
    }

    /// <summary>
    /// Checks that an accepted gossip block is from the current signer, or from the previous one within 3 hours.
    /// </summary>
    public void OnAccepted(SignedBlock message)
    {
        bool counts = _signers[^1].Signer == message.Signer
            || (_signers.Count > 1 && _signers[^2].Signer == message.Signer
                && node.Now - _signers[^1].At < SignerRotation.Grace);
        Unless(counts, $"took block {message.Block.Id.Number} of {message.Signer}, whose signature does not count");
        MarkTrusted(message.Block.Id.Hash);
    }

    public void OnReported(SourceHeads reported)
    {
        foreach (L2BlockRef? head in (L2BlockRef?[])[reported.Unsafe, reported.Safe, reported.Finalized])
        {
            if (head is { } block) MarkTrusted(block.Id.Hash);
        }
    }

    /// <summary>Records a block that an operator specified as trusted.</summary>
    public void OnOrdered(BlockId block) => MarkTrusted(block.Hash);

    /// <summary>Checks that a block that became canonical is trusted.</summary>
    public void OnPointed(BlockId block) =>
        Unless(_trusted.Contains(block.Hash), $"made {block.Hash} canonical at {block.Number}, although it is not trusted");

    /// <summary>Records a block that was reported as finalized.</summary>
    public void OnFinal(BlockId block) => _final.Add(block);

    /// <summary>Checks the invariants after an event.</summary>
    /// <param name="isDone">True if no recent operation has failed.</param>
    public void OnStepped(bool isDone)
    {
        ChainHeads heads = node.Heads;
        ulong head = heads.Unsafe?.Id.Number ?? 0, safe = heads.Safe?.Id.Number ?? 0;
        Unless(safe <= head, $"has its safe head {safe} above its head {head}");
        Unless((heads.Finalized?.Id.Number ?? 0) <= safe, $"has its finalized head {heads.Finalized?.Id.Number} above {safe}");
        if (heads.Finalized is { } final) OnFinal(final.Id);
        if (isDone) CheckRefused(heads);
        if (FindTwice(node.Record.Backfills.Values) is var (one, other))
            Unless(false, $"has {one} and {other} fetched at a time");
        if (heads.ContiguousHead == _whole || heads.ContiguousHead != heads.Unsafe?.Id
            || heads.ContiguousHead is not { } whole)
            return;
        string? fault = node.Store.FindBreak(node.Record.From ?? 0, whole);
        Unless(fault is null, $"says that it is whole up to {whole.Number}, but {fault}");
        _whole = whole;
    }

    /// <summary>
    /// Finds two open gaps that should be one range: they serve the same request, or overlap on the canonical chain.
    /// </summary>
    /// <returns>Null if there are none.</returns>
    public static (Gap, Gap)? FindTwice(IEnumerable<Gap> filling)
    {
        static bool IsOfChain(Gap gap) => !gap.IsClaim && gap.Purpose is GapPurpose.Chain or GapPurpose.Beside;
        Gap[] open = [.. filling.Where(static g => g.Purpose != GapPurpose.None)];
        for (int i = 0; i < open.Length; i++)
        {
            foreach (Gap other in open.AsSpan(i + 1))
            {
                if (open[i].HasSamePurpose(other)
                    || (IsOfChain(open[i]) && IsOfChain(other) && open[i].Range.Overlaps(other.Range))) return (open[i], other);
            }
        }

        return null;
    }

    /// <summary>Checks, once the sequencer has stopped, that every block ever reported as finalized is on its chain.</summary>
    public void OnEnd(L2BlockRef tip)
    {
        foreach (BlockId final in _final)
            Unless(world.Tree.Ancestor(tip, final.Number).Id == final, $"finalized the non-canonical block {final}");
    }

    /// <summary>
    /// Checks that the head sent to nodes descends from the safe head, and that no rejected block is canonical.
    /// </summary>
    private void CheckRefused(ChainHeads heads)
    {
        if (heads is { ContiguousHead: { } solid, Safe: { } safe } && solid.Number >= safe.Id.Number
            && safe.Id.Number >= node.Record.From && world.Tree.Find(solid.Hash) is { } top)
        {
            bool isOfSource = world.Tree.Ancestor(top, safe.Id.Number).Id == safe.Id;
            Unless(isOfSource, $"gives nodes {solid}, which is not on the chain of {safe.Id}");
        }

        foreach (BlockId root in heads.Rejected)
        {
            if (root.Number <= heads.Safe?.Id.Number) continue;   // the source may have returned to it
            bool isRead = node.Store.Find(root.Number) is { Rank: >= TrustRank.Signed } entry && entry.Hash == root.Hash;
            Unless(!isRead, $"rejects {root}, but it is still canonical");
        }
    }

    private void MarkTrusted(Hash32 hash)
    {
        while (_trusted.Add(hash) && world.Tree.Find(hash) is { } block) hash = block.ParentHash;
    }

    private void Unless(bool condition, string fault)
    {
        if (!condition) throw new SimulationException($"{node.Name} {fault}");
    }
}
