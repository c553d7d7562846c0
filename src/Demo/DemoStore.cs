using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>
/// A store that misbehaves on reads by number, for the demo's serving peers. Everything else is the inner store's.
/// </summary>
/// <param name="lowest">Blocks below this height appear to be missing.</param>
internal sealed class DemoStore(IBlockStore inner, DemoRole role, ChainSpec chain, ulong lowest = 0) : IBlockStore
{
    private static readonly TimeSpan SlowBy = TimeSpan.FromMilliseconds(250);

    private bool IsGood => role is DemoRole.Honest or DemoRole.OpNode;

    private bool IsMalicious => role is DemoRole.Lying or DemoRole.Corrupt;

    public ulong ChainId => inner.ChainId;

    public Hash32 GenesisHash => inner.GenesisHash;

    public ValueTask<StoredBlock?> GetAsync(
        ulong number, TrustRank rankMin, BlockBufferScope room, CancellationToken cancellationToken) =>
        IsGood && number >= lowest
            ? inner.GetAsync(number, rankMin, room, cancellationToken)
            : GetAsync(number, rankMin, cancellationToken);

    public async ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken)
    {
        if (number < lowest) return null;
        StoredBlock? block = await inner.GetAsync(number, rankMin, cancellationToken);
        if (role == DemoRole.Slow) await Task.Delay(SlowBy, cancellationToken);
        return IsMalicious && block is not null ? Forge(block) : block;
    }

    public ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken) =>
        inner.GetAsync(hash, cancellationToken);

    public ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken) =>
        inner.GetCanonicalAsync(number, cancellationToken);

    public ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken) =>
        inner.GetHeadAsync(rankMin, cancellationToken);

    public ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken) =>
        ReadAsync(range, rankMin, countMax, bytesMax, room: null, cancellationToken);

    public async ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax,
        BlockBufferScope? room, CancellationToken cancellationToken)
    {
        if (range.First < lowest) return [];
        IReadOnlyList<StoredBlock> blocks = await inner.ReadAsync(range, rankMin, countMax, bytesMax, room, cancellationToken);
        if (role == DemoRole.Slow) await Task.Delay(SlowBy, cancellationToken);
        return IsMalicious ? [.. blocks.Select(Forge)] : blocks;
    }

    /// <summary>Slow and malicious peers derive each header from its block.</summary>
    public ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken) =>
        IsGood ? inner.ReadHeadersAsync(from, rankMin, countMax, cancellationToken) : new([]);

    public ValueTask<IReadOnlyList<BlockRun>> GetRunsAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken) =>
        inner.GetRunsAsync(range, rankMin, cancellationToken);

    public ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken) => inner.GetUsageAsync(cancellationToken);

    public ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken) =>
        inner.FindCutAsync(bytes, cancellationToken);

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) => inner.CountAsync(cancellationToken);

    public ValueTask<IReadOnlyList<AppendResult>> AppendAsync(
        IReadOnlyList<AppendItem> items, CancellationToken cancellationToken) =>
        inner.AppendAsync(items, cancellationToken);

    public ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken) =>
        inner.ReadChangesAsync(after, cancellationToken);

    public ValueTask<bool> SetCanonicalAsync(
        IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken) =>
        inner.SetCanonicalAsync(blocks, rank, cancellationToken);

    public ValueTask LowerRankAsync(BlockRange range, TrustRank most, CancellationToken cancellationToken) =>
        inner.LowerRankAsync(range, most, cancellationToken);

    public ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken) =>
        inner.RaiseRankAsync(anchor, first, cancellationToken);

    public ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken) =>
        inner.PruneBelowAsync(number, cancellationToken);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>
    /// Returns the block with a different state root. A lying peer also computes the matching hash, so only the child's parent
    /// hash reveals its forgery.
    /// </summary>
    private StoredBlock Forge(StoredBlock block)
    {
        PayloadResponseReader reader = new(chain);
        if (reader.Read(block.Wire.Span, block.Number, out BlockInfo facts) != PayloadFault.None) return block;
        if (ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView view) != PayloadFault.None)
            return block;
        ExecutionPayload payload = ExecutionPayload.From(view);
        byte[] root = payload.StateRoot.ToArray();
        root[0] ^= 0xff;
        payload.StateRoot = new Hash32(root);
        if (role == DemoRole.Lying) payload.BlockHash = payload.ComputeBlockHash(facts.Version);
        return block with
        {
            Hash = payload.BlockHash,
            Wire = PayloadResponse.Encode(payload.ToSsz(facts.Version), facts.Version)
        };
    }
}
