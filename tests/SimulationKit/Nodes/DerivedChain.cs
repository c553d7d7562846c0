using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Nodes;

/// <summary>
/// A chain derived from L1, and one service's view of it. The view lags, arrives in pieces, and stays on a branch for some time
/// after it was reorged out.
/// </summary>
/// <remarks>
/// <code>
/// truth   =====F=====S=======|==========x     F: finalized  S: safe  |: fork point of a reorg  x: latest block
/// rows    =====F===S=========|---------x      ranks follow the source; a new branch replaces the rows page by page
/// </code>
/// </remarks>
public sealed class DerivedChain : IFedChain
{
    private readonly Random _random;
    private readonly int _safeLag;
    private readonly SimChain _hashes = new(1, static _ => 0);
    private readonly Dictionary<Hash32, BlockId> _parents = [];   // of every block ever produced
    private readonly HashSet<Hash32> _stored = [];
    private readonly List<BlockId> _truth;
    private readonly List<CanonicalEntry> _rows = [];             // by height; rank None if there is no canonical block
    private ulong _made;
    private int _safe, _finalized, _solid;
    private int _same = -1;                                       // rows match the true chain up to here
    private int? _pointing;                                       // rows up to here have switched to the new branch

    /// <summary>Creates a fully stored chain.</summary>
    /// <param name="random">Source of all randomness.</param>
    /// <param name="length">Number of blocks.</param>
    /// <param name="safeLag">
    /// Maximum distance from the latest to the safe block, and from the safe to the finalized block.
    /// </param>
    public DerivedChain(Random random, int length, int safeLag)
    {
        (_random, _safeLag) = (random, safeLag);
        Genesis = new BlockId(0, _hashes.Hash(0));
        _truth = [Genesis];
        Produce(length);
        Derive();
        AskSource();
        while (_solid < length) Follow();
    }

    public BlockId Genesis { get; }

    /// <summary>The true latest block.</summary>
    public BlockId Tip => _truth[^1];

    /// <summary>The true safe head.</summary>
    public BlockId TrueSafe => _truth[_safe];

    /// <summary>The true finalized head.</summary>
    public BlockId TrueFinalized => _truth[_finalized];

    public BlockId? Stored => _solid == 0 ? null : new BlockId((ulong)_solid, _rows[_solid].Hash);

    public BlockId? Safe { get; private set; }

    public BlockId? Finalized { get; private set; }

    public void Produce(int count)
    {
        for (; count > 0; count--)
        {
            ulong number = (ulong)_truth.Count;
            BlockId block = new(number, _hashes.Hash(number, ++_made));
            _parents[block.Hash] = _truth[^1];
            _truth.Add(block);
        }
    }

    /// <summary>Advances the safe and finalized heads as L1 progresses.</summary>
    public void Derive()
    {
        _finalized = Math.Max(_finalized, _safe - _random.Next(_safeLag));
        _safe = Math.Max(_safe, _truth.Count - 1 - _random.Next(_safeLag));
    }

    /// <summary>Reorgs out the latest blocks, never including a finalized one.</summary>
    /// <param name="depth">Maximum reorg depth.</param>
    /// <param name="isSafeLeft">True if L1 reorgs too, so that safe blocks can be removed.</param>
    /// <returns>The removed blocks.</returns>
    public BlockId[] Leave(int depth, bool isSafeLeft)
    {
        int last = Math.Max(_truth.Count - 1 - depth, isSafeLeft ? _finalized : _safe);
        BlockId[] left = [.. _truth.Skip(last + 1)];
        Cut(last);
        _safe = Math.Min(_safe, last);
        return left;
    }

    /// <summary>Reorgs back to blocks that were removed earlier.</summary>
    /// <returns>The blocks that they replace, or null if that is impossible, for example because one of those is safe.</returns>
    public BlockId[]? TryReturn(BlockId[] left)
    {
        int first = left.Length == 0 ? 0 : (int)left[0].Number;
        if (first <= _safe || first > _truth.Count || _parents[left[0].Hash] != _truth[first - 1]) return null;
        BlockId[] others = [.. _truth.Skip(first)];
        Cut(first - 1);
        _truth.AddRange(left);
        return others;
    }

    /// <summary>Polls the trusted source successfully.</summary>
    public void AskSource() => (Safe, Finalized) = (TrueSafe, TrueFinalized);

    /// <summary>Clears the source's heads, as when it stops responding or has not responded since the service started.</summary>
    public void Silence() => (Safe, Finalized) = (null, null);

    /// <summary>Advances the store toward the true chain.</summary>
    /// <returns>True if the head for nodes changed.</returns>
    public bool Follow()
    {
        (BlockId? stored, int page) = (Stored, _random.Next(1, 400));
        while (_same + 1 < Math.Min(_rows.Count, _truth.Count) && At((ulong)_same + 1)?.Hash == _truth[_same + 1].Hash) _same++;
        int shared = _same;
        if (_pointing is null && shared < _solid && shared >= 0)
        {
            // A rejected branch loses its rank immediately. A branch replaced by a longer one is overwritten from the bottom up.
            if (_random.Next(2) == 0)
            {
                Refuse(shared);
                return true;   // the new blocks have to be fetched first
            }

            _pointing = shared;
        }

        // Commits that replace existing blocks may be slow.
        if (_pointing is not null && _random.Next(40) != 0) return false;
        int last = Math.Min(_truth.Count - 1, Math.Max(shared, 0) + page);
        for (int n = Math.Max(shared + 1, 0); n <= last; n++)
        {
            CanonicalEntry row = new((ulong)n, _truth[n].Hash, TrustRank.Signed);
            _stored.Add(row.Hash);
            if (n < _rows.Count) _rows[n] = row;
            else _rows.Add(row);
        }

        if (_pointing is null || last == _truth.Count - 1)
        {
            if (_pointing is not null) Refuse(last);
            (_pointing, _solid) = (null, last);
        }

        Raise(Safe, TrustRank.Safe);
        Raise(Finalized, TrustRank.Finalized);
        return Stored != stored;
    }

    public CanonicalEntry? At(ulong number) =>
        number < (ulong)_rows.Count && _rows[(int)number].Rank != TrustRank.None ? _rows[(int)number] : null;

    public Hash32? ParentOf(Hash32 hash) =>
        _stored.Contains(hash) && _parents.TryGetValue(hash, out BlockId parent) ? parent.Hash : null;

    /// <summary>Returns true if a block is the given head or one of its ancestors.</summary>
    public bool IsBelow(BlockId block, BlockId head)
    {
        while (head.Number > block.Number) head = _parents[head.Hash];
        return head == block;
    }

    /// <summary>Returns any block ever produced, with its parent hash.</summary>
    public (BlockId Id, Hash32 Parent) Block(BlockId block) => (block, _parents[block.Hash].Hash);

    /// <summary>Returns a block and its parent hash by hash; null for genesis or an unknown hash.</summary>
    public (BlockId Id, Hash32 Parent)? Find(Hash32 hash) =>
        _parents.TryGetValue(hash, out BlockId parent) ? (new BlockId(parent.Number + 1, hash), parent.Hash) : null;

    /// <summary>Creates a branch that was never canonical.</summary>
    public BlockId[] Branch(BlockId below, int length)
    {
        BlockId[] branch = new BlockId[length];
        for (int i = 0; i < length; i++)
        {
            branch[i] = new BlockId(below.Number + 1, _hashes.Hash(below.Number + 1, ++_made));
            _parents[branch[i].Hash] = below;
            below = branch[i];
        }

        return branch;
    }

    /// <summary>Returns the true chain from a height to the tip.</summary>
    public IEnumerable<BlockId> Truth(ulong first) => _truth.Skip((int)first);

    private void Cut(int last)
    {
        _truth.RemoveRange(last + 1, _truth.Count - last - 1);
        _same = Math.Min(_same, last);
    }

    private void Refuse(int above)
    {
        for (int n = above + 1; n < _rows.Count; n++) _rows[n] = _rows[n] with { Rank = TrustRank.None };
        (_solid, _same) = (Math.Min(_solid, above), Math.Min(_same, above));
    }

    /// <summary>Raises the rank of a head and its ancestors until a block already has that rank.</summary>
    private void Raise(BlockId? head, TrustRank rank)
    {
        if (head is not { } named || !Has(named)) return;
        for (int n = (int)named.Number; n >= 0 && _rows[n].Rank < rank; n--) _rows[n] = _rows[n] with { Rank = rank };
    }

    private bool Has(BlockId block) => At(block.Number)?.Hash == block.Hash;
}
