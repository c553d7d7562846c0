using System.Buffers;
using System.Data.Common;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>
/// Serves stored blocks to execution clients as headers and bodies. Serves only canonical blocks whose trust rank is at least
/// signed.
/// </summary>
internal sealed class StoredEthBlocks(ServedChain chain, TimeProvider time, CancellationToken stopping) : IEthBlocks
{
    /// <summary>Interval for refreshing the latest block, as long as it is being queried.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Maximum attempts to read a response that reorgs interrupt. After that, the response is truncated at the break.
    /// </summary>
    private const int TriesMax = 3;

    /// <summary>Bytes of blocks per store read. A response is at most 2 MiB.</summary>
    private const long PageBytes = 1 << 20;

    // Building a response occupies a core, so further requests wait. Headers have separate slots because bodies take far longer.
    private readonly SemaphoreSlim _headerSlots = new(Environment.ProcessorCount);
    private readonly SemaphoreSlim _bodySlots = new(Environment.ProcessorCount);
    private ServedBlockRange[] _held = [GenesisOf(chain.Spec)];   // one entry, replaced as a whole
    private long _refreshedAt = long.MinValue;
    private bool _isRefreshing;
    private volatile Task _refreshing = Task.CompletedTask;

    /// <summary>True once a block above genesis is known. On public chains, clients drop peers that have none.</summary>
    public bool HasBlocks => Served.Last > chain.Spec.Genesis.Number;

    public ServedBlockRange Served
    {
        get
        {
            _ = RefreshAsync();
            return Volatile.Read(ref _held)[0];
        }
    }

    public Task RefreshAsync()
    {
        long refreshedAt = Volatile.Read(ref _refreshedAt);
        bool isDue = refreshedAt == long.MinValue || time.GetElapsedTime(refreshedAt) >= RefreshInterval;
        if (isDue && !Interlocked.Exchange(ref _isRefreshing, true)) _refreshing = ReadRangeAsync();
        return _refreshing;
    }

    public async ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        await _headerSlots.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            ulong first = query.Start;
            if (query.StartHash is { } hash)
            {
                if (await FindNumberAsync(hash, cancellationToken).ConfigureAwait(false) is not { } number) return;
                first = number;
            }

            if (query.Skip > 0) await AddSpacedAsync(query, first, response, cancellationToken).ConfigureAwait(false);
            else await AddRunAsync(query, first, response, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _headerSlots.Release();
        }
    }

    public async ValueTask ReadBodiesAsync(
        ReadOnlyMemory<Hash32> hashes, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        await _bodySlots.WaitAsync(cancellationToken).ConfigureAwait(false);
        using BlockBufferScope buffers = new();
        try
        {
            // Clients that are far behind request in ascending order, so read ahead.
            bool isAscending = true;
            Queue<StoredBlock> next = [];
            for (int i = 0; i < hashes.Length && !response.IsFull; i++)
            {
                isAscending &= !next.TryPeek(out StoredBlock? expected) || expected.Hash == hashes.Span[i];
                StoredBlock? block = isAscending && next.TryDequeue(out StoredBlock? read)
                    ? read : await FindAsync(hashes.Span[i], cancellationToken).ConfigureAwait(false);
                if (block is null || !TryAddBody(block, response)) return;
                int left = hashes.Length - i - 1;
                if (!isAscending || next.Count > 0 || left == 0) continue;
                buffers.Dispose();   // the previous page is used up
                foreach (StoredBlock above in await chain.Store.ReadAsync(
                    new BlockRange(block.Number + 1, block.Number + (ulong)left), TrustRank.Signed, left, PageBytes, buffers,
                    cancellationToken).ConfigureAwait(false))
                {
                    next.Enqueue(above);
                }
            }
        }
        finally
        {
            _bodySlots.Release();
        }
    }

    public async ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) =>
        (await FindAsync(hash, cancellationToken).ConfigureAwait(false))?.Number;

    private static ServedBlockRange GenesisOf(ChainSpec spec) =>
        new(spec.Genesis.Number, spec.Genesis.Number, spec.Genesis.Hash, spec.GenesisTime);

    private bool TryAddBody(StoredBlock block, EthResponseBuilder response)
    {
        PayloadVersion version = chain.Spec.VersionAt(block.Timestamp);
        bool isAdded = false;
        if (PayloadResponse.TryUnpack(block.Wire.Span, version, out ExecutionPayloadView payload, out byte[] ssz)
            && response.TryAdd(BodyRlp.SizeOf(payload), out Span<byte> target))
        {
            BodyRlp.Write(payload, target);
            isAdded = true;
        }

        if (ssz.Length > 0) ArrayPool<byte>.Shared.Return(ssz);
        return isAdded;
    }

    /// <summary>Returns the block with this hash if it is canonical and at least signed.</summary>
    private async ValueTask<StoredBlock?> FindAsync(Hash32 hash, CancellationToken cancellationToken)
    {
        if (await chain.Store.GetAsync(hash, cancellationToken).ConfigureAwait(false) is not { } block) return null;
        CanonicalEntry? entry = await chain.Store.GetCanonicalAsync(block.Number, cancellationToken).ConfigureAwait(false);
        return entry is { Rank: >= TrustRank.Signed } canonical && canonical.Hash == hash ? block : null;
    }

    /// <summary>
    /// Adds non-consecutive headers. They are not linked by parent hash, so each is checked again at the end: if all are still
    /// canonical, they are on one chain.
    /// </summary>
    private async ValueTask AddSpacedAsync(
        HeadersQuery query, ulong first, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        List<StoredHeader> found = [];
        for (int tries = 0, same = -1; tries < TriesMax && same < found.Count; tries++)
        {
            found.Clear();
            while (found.Count < query.Count && query.HeightAt(first, found.Count) is { } number)
            {
                IReadOnlyList<StoredHeader> one = await ReadDownAsync(number, 1, cancellationToken).ConfigureAwait(false);
                if (one.Count == 0) break;
                found.Add(one[0]);
            }

            for (same = 0; same < found.Count; same++)
            {
                (ulong number, Hash32 hash) = found[same].Id;
                CanonicalEntry? now = await chain.Store.GetCanonicalAsync(number, cancellationToken).ConfigureAwait(false);
                if (now?.Hash != hash) break;
            }

            if (tries == TriesMax - 1) found.RemoveRange(same, found.Count - same);
        }

        Add(found, query, response);
    }

    /// <summary>
    /// Adds consecutive headers. They are read in descending order and checked by parent hash, so they are on one chain.
    /// </summary>
    private async ValueTask AddRunAsync(
        HeadersQuery query, ulong first, EthResponseBuilder response, CancellationToken cancellationToken)
    {
        List<StoredHeader> run = [];
        for (int tries = 0; tries < TriesMax; tries++)
        {
            run.Clear();
            if (await chain.Store.GetHeadAsync(TrustRank.Signed, cancellationToken).ConfigureAwait(false) is not { } head) return;
            if (first > head.Number) return;
            ulong further = (ulong)query.Count - 1;
            ulong top = query.IsDownwards ? first : Math.Min(head.Number, first + further);
            ulong bottom = !query.IsDownwards ? first : first - Math.Min(first, further);
            if (await TryReadRunAsync(top, (int)(top - bottom) + 1, run, cancellationToken).ConfigureAwait(false)) break;
        }

        if (!query.IsDownwards)
        {
            // An ascending response must start at the first requested block.
            if (run.Count == 0 || run[^1].Id.Number != first) return;
            run.Reverse();
        }

        Add(run, query, response);
    }

    /// <summary>Adds headers, unless the requested start block has been reorged out in the meantime.</summary>
    private static void Add(List<StoredHeader> headers, HeadersQuery query, EthResponseBuilder response)
    {
        if (query.StartHash is { } start && (headers.Count == 0 || headers[0].Id.Hash != start)) return;
        foreach (StoredHeader header in headers)
            if (!response.TryAdd(header.Rlp)) return;
    }

    /// <summary>Reads headers in descending order until one is missing.</summary>
    /// <returns>False if a reorg occurred during the read.</returns>
    private async ValueTask<bool> TryReadRunAsync(
        ulong top, int count, List<StoredHeader> run, CancellationToken cancellationToken)
    {
        while (run.Count < count)
        {
            IReadOnlyList<StoredHeader> page = await ReadDownAsync(
                top - (ulong)run.Count, count - run.Count, cancellationToken).ConfigureAwait(false);
            if (page.Count == 0) return true;
            foreach (StoredHeader header in page)
            {
                if (run.Count > 0 && run[^1].ParentHash != header.Id.Hash) return false;
                run.Add(header);
            }
        }

        return true;
    }

    /// <summary>
    /// Reads headers in descending order; at least one if the block is stored. For blocks that an older version stored without a
    /// header, the header is derived.
    /// </summary>
    private async ValueTask<IReadOnlyList<StoredHeader>> ReadDownAsync(
        ulong from, int countMax, CancellationToken cancellationToken)
    {
        IReadOnlyList<StoredHeader> page = await chain.Store.ReadHeadersAsync(
            from, TrustRank.Signed, countMax, cancellationToken).ConfigureAwait(false);
        if (page.Count > 0) return page;
        StoredBlock? block = await chain.Store.GetAsync(from, TrustRank.Signed, cancellationToken).ConfigureAwait(false);
        if (block is null) return [];
        byte[] header = new byte[BlockHeaderView.SizeMax];
        int written = HeaderExtractor.Extract(chain.Spec, block.Wire.Span, block.Id, header);
        return written == 0 ? [] : [new StoredHeader(block.Id, block.ParentHash, header[..written])];
    }

    /// <summary>Refreshes the served range: the contiguous run that ends at the latest block.</summary>
    private async Task ReadRangeAsync()
    {
        try
        {
            IReadOnlyList<BlockRun> runs = await chain.Store.GetRunsAsync(
                new BlockRange(chain.Spec.Genesis.Number, long.MaxValue), TrustRank.Signed, stopping).ConfigureAwait(false);
            ServedBlockRange served = runs is [.., var run]
                ? new ServedBlockRange(run.Range.First, run.Range.Last, run.LastHash, chain.Spec.TimestampOf(run.Range.Last))
                : GenesisOf(chain.Spec);
            Volatile.Write(ref _held, [served]);
        }
        catch (Exception e) when (e is IOException or DbException or OperationCanceledException or ObjectDisposedException)
        {
            // Keep the previous range until the store responds. The failure is logged elsewhere.
        }
        finally
        {
            Volatile.Write(ref _refreshedAt, time.GetTimestamp());
            Volatile.Write(ref _isRefreshing, false);
        }
    }
}
