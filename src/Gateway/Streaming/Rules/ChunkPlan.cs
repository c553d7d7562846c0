using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>Decides which chunks a stream needs, and which of their anchors it trusts.</summary>
internal sealed class ChunkPlan(ChainStreamQuery query)
{
    /// <summary>
    /// Chunks end at multiples of this, so that concurrent streams share them. A range stores its lowest block last, so the
    /// length is also the number of downloads before a stream's first block.
    /// </summary>
    public const ulong Length = 256;

    /// <summary>Maximum number of chunks of a stream, including its look-ahead.</summary>
    private const int ChunksMax = 4;

    private readonly List<ChunkRequest> _chunks = [];

    /// <summary>Why the sources supplied no anchor for the first chunk; null if they did.</summary>
    private SourceAnchorResult? _refusal;

    /// <summary>The chunks in ascending order. The first one starts at the height that the stream needs.</summary>
    public ChunkRequest[] Chunks => [.. _chunks];

    public ChunkRequest? Current => _chunks.FirstOrDefault();

    /// <summary>The block that verifies the current chunk; null unless the chunk is stored and its anchor is trusted.</summary>
    public BlockId? Anchor { get; private set; }

    /// <summary>True if a stream with <c>head=finalized</c> would trust the <see cref="Anchor"/> too.</summary>
    public bool IsAnchorFinalized { get; private set; }

    /// <summary>
    /// The height to request from the sources again, or null. The chain's anchor may be on a dead branch that no peer serves.
    /// </summary>
    public ulong? AwaitedAnchor =>
        Current is { SourceAnchor: null } chunk && _refusal is { IsTemporary: true } ? chunk.Heights.Last : null;

    /// <summary>The ranks that the stream accepts for an anchor of the chain; null for all.</summary>
    public TrustRank[]? AnchorRanks => query.Head == HeadTag.Unsafe ? null : [.. Enum.GetValues<TrustRank>().Where(Trusts)];

    /// <summary>Applies the sources' response for the <see cref="AwaitedAnchor"/>.</summary>
    public void UpdateAnchor(SourceAnchorResult source)
    {
        _refusal = source.Block is null ? source : null;
        _chunks[0] = _chunks[0] with { SourceAnchor = source.Block };
        Anchor = null;
    }

    /// <summary>Drops the heights that the stream has read, or all chunks if a reorg has moved it below them.</summary>
    public void MoveTo(ulong wanted)
    {
        if (wanted < Current?.Heights.First) Clear();
        if (_chunks.RemoveAll(c => c.Heights.Last < wanted) > 0) Anchor = null;
        if (Current is { } current) _chunks[0] = current with { Heights = new BlockRange(wanted, current.Heights.Last) };
    }

    public void Clear()
    {
        _chunks.Clear();
        Anchor = null;
    }

    /// <summary>Returns the heights of the next chunk to add; null if the plan is complete.</summary>
    /// <param name="ceiling">The highest height that may be sent, which is not below <paramref name="wanted"/>.</param>
    public BlockRange? FindNext(ulong wanted, ulong ceiling, StreamBounds bounds)
    {
        ulong first = _chunks is [.., var highest] ? highest.Heights.Last + 1 : wanted;
        ulong last = Math.Min(Math.Min((first + Length - 1) / Length * Length, ceiling), query.To ?? ceiling);
        if (first == query.Genesis.Number) last = first;   // its hash is known, and it is often the only block that peers lack
        if (bounds.FollowedFrom is { } followed && first < followed) last = Math.Min(last, followed - 1);
        if (_chunks is []) return new BlockRange(first, last);

        // Without a source's anchor, a chunk already fetches all blocks up to the chain's anchor.
        bool mayLookAhead = _chunks.Count < ChunksMax && _chunks[^1].SourceAnchor is not null && !bounds.IsBackfilledSoon(first);
        return mayLookAhead && first <= last ? new BlockRange(first, last) : null;
    }

    /// <summary>Adds a chunk. Without a source's anchor, only the first is added, which uses the chain's.</summary>
    /// <returns>False if it was not added.</returns>
    public bool TryAdd(BlockRange heights, SourceAnchorResult source, StreamBounds bounds)
    {
        if (source.Block is null && (_chunks.Count > 0 || bounds.IsFollowed(heights.First))) return false;
        if (_chunks.Count == 0) _refusal = source.Block is null ? source : null;
        _chunks.Add(new ChunkRequest(heights, source.Block));
        return true;
    }

    /// <summary>Applies the status of the current chunk.</summary>
    /// <returns>The step to take if the stream still cannot read its next block.</returns>
    public StreamStep Apply(ChunkStatus status)
    {
        ChunkRequest chunk = _chunks[0];
        Anchor = null;
        if (status.State == ChunkState.Waiting) return new StreamStep.Wait(status.Text);
        if (status.State == ChunkState.Conflict) return StreamProblems.HistoryConflict(status.Text);
        if (status.State == ChunkState.OverQuota) return StreamProblems.OverQuota(chunk.Heights.First, status.Text);
        if (status.Anchor is { } anchor && (chunk.SourceAnchor is not null || Trusts(anchor.Rank)))
        {
            Anchor = anchor.Block;
            IsAnchorFinalized = chunk.SourceAnchor is not null || CountsAsFinalized(anchor.Rank);
            return new StreamStep.Wait($"Block {chunk.Heights.First} is being fetched again.");
        }

        Clear();
        return _refusal is { IsTemporary: true }
            ? new StreamStep.Wait($"Block {chunk.Heights.First} needs an anchor. {_refusal.Problem}")
            : StreamProblems.NoAnchor(chunk.Heights.First, _refusal?.Problem);
    }

    private bool Trusts(TrustRank rank) => query.Head == HeadTag.Unsafe || CountsAsFinalized(rank);

    /// <summary>
    /// A signed or safe block below a gap may have been reorged out since, which only an unsafe stream can tolerate. An
    /// operator's anchor may be as old, so a source that can still answer takes precedence.
    /// </summary>
    private bool CountsAsFinalized(TrustRank rank) =>
        rank == TrustRank.Finalized || (rank == TrustRank.Configured && _refusal is { IsTemporary: false });
}
