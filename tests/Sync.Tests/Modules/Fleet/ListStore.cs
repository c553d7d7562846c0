using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Fleet;

/// <summary>A stored chain that tests modify directly.</summary>
internal class ListStore : INodeStore
{
    private readonly Dictionary<Hash32, Hash32> _left = [];   // with their parent hashes
    private int _forks;

    /// <summary>All blocks by height, stored or not.</summary>
    public List<BlockId> Chain { get; } = DevnetBlocks.Ids;

    /// <summary>The lowest block that is stored.</summary>
    public ulong Lowest { get; set; }

    /// <summary>The highest stored block.</summary>
    public ulong Top { get; set; } = 460;

    /// <summary>Height of a block whose parent hash does not match the block below; null if the chain is contiguous.</summary>
    public ulong? BrokenAt { get; set; }

    /// <summary>A block above <see cref="Top"/> that is stored but not canonical.</summary>
    public BlockId? Hidden { get; set; }

    public Func<ulong, TrustRank> RankAt { get; init; } = static _ => TrustRank.Finalized;

    public BlockId Genesis => Chain[0];

    public BlockId At(ulong number) => Chain[(int)number];

    /// <summary>Replaces the blocks from a height on. The old blocks stay stored.</summary>
    public virtual void Reorganise(int first)
    {
        foreach (BlockId block in Chain.Skip(1).Where(b => Has(b.Number))) _left[block.Hash] = At(block.Number - 1).Hash;
        Replace(first);
    }

    /// <summary>Gives the blocks from a height on new hashes.</summary>
    protected void Replace(int first)
    {
        _forks++;
        for (int n = first; n < Chain.Count; n++)
        {
            byte[] other = Chain[n].Hash.Bytes.ToArray();
            other[0] ^= (byte)_forks;
            other[1]++;
            Chain[n] = new BlockId((ulong)n, new Hash32(other));
        }
    }

    /// <summary>Executes a step with the production code, synchronously.</summary>
    public NodeStepResult Do(NodeStep step, INodeCalls node) =>
        new NodeStepExecutor(this).DoAsync(step, node).GetAwaiter().GetResult();

    public ValueTask<CanonicalEntry?> FindAsync(ulong number) =>
        new(Has(number) ? new CanonicalEntry(number, At(number).Hash, RankAt(number)) : null);

    public ValueTask<ulong> FindRunEndAsync(ulong number) =>
        new(BrokenAt is { } broken && broken > number ? Math.Min(broken - 1, Top) : Top);

    public ValueTask<StoredBlock?> GetAsync(BlockId block)
    {
        Hash32 parent = block == Hidden ? At(block.Number - 1).Hash : _left.GetValueOrDefault(block.Hash);
        return new(parent == default ? null : new StoredBlock(block.Number, block.Hash, parent, 0, default));
    }

    public ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(BlockRange range)
    {
        List<BlockLink> blocks = [];
        for (ulong n = range.First; n <= range.Last && Has(n); n++)
            blocks.Add(new BlockLink(At(n), n == BrokenAt ? default : At(n - 1).Hash));
        return new ValueTask<IReadOnlyList<BlockLink>>(blocks);
    }

    private bool Has(ulong number) => number >= Lowest && number <= Top;
}
