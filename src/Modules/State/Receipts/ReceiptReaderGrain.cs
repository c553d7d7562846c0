using Microsoft.Extensions.Options;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Grains.Fetching;
using OpSync.Silo.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Receipts;
using OpSync.Sync.Storing;
using Orleans.Concurrency;

namespace OpSync.Modules.State.Receipts;

/// <summary>
/// Reads receipts, and finds the blocks that contain logs or a transaction. A silo has up to one activation per core, and each
/// handles many concurrent reads.
/// </summary>
[StatelessWorker]
[Reentrant]
[GrainType("receiptreader")]
internal sealed class ReceiptReaderGrain(
    IBlockStores stores, ReceiptProvider provider, ReceiptDownloader downloader, SourceFailoverClient failoverClient,
    IOptionsMonitor<NodeSourceOptions> nodeSources, TimeProvider time) : Grain, IReceiptReaderGrain
{
    private const int HeadersMax = 1_024;

    /// <summary>
    /// Maximum number of blocks returned per call. A filter with only common addresses matches nearly every block.
    /// </summary>
    private const int FoundMax = 4_096;

    private static readonly SourceRetryOptions RetryOptions =
        new(ReceiptDownload.ResponseTimeout) { TimeMax = ReceiptDownload.TimeMax };

    private PeerKey? _latest;   // the client that last served receipts
    private uint _downloads;

    private ulong ChainId => ChainGrainKey.Parse(this);

    private ExecutionSourceCache Clients => field ??= new ExecutionSourceCache(GrainFactory, ChainId, time);

    public Task<ReceiptsPage> ReadPart(ReceiptsBlockRef[] blocks) => ReadAsync(blocks, stream: null);

    public Task<ReceiptsPage> ReadForStream(StreamReceiptsRequest request) => ReadAsync(request.Blocks, request);

    public async Task<bool> HasSources() => (await FindSourcesAsync()).Count > 0 || await HasUnlistedNodeAsync();

    public async Task<LogCandidateBlocks> Find(LogQuery query)
    {
        IBlockStore store =
            stores.Find(ChainId) ?? throw new SiloNotReadyException($"This silo has no store for chain {ChainId}.");
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(
            new BlockRange(query.First, query.Last), TrustRank.Signed, CancellationToken.None);
        if (runs is not [var run, ..] || run.Range.First > query.First)
            return new LogCandidateBlocks([], query.First, IsMissing: true);
        List<ReceiptsBlockRef> found = [];
        ulong next = query.First;
        while (next <= run.Range.Last && found.Count < FoundMax)
        {
            // Stores return headers in descending order.
            ulong last = Math.Min(run.Range.Last, next + HeadersMax - 1);
            Stack<ReceiptsBlockRef> page = [];
            for (ulong left = last - next + 1; left > 0;)
            {
                IReadOnlyList<StoredHeader> some = await ReadDownAsync(store, next + left - 1, (int)left);
                if (some.Count == 0) return new LogCandidateBlocks([.. found], next, IsMissing: true);   // pruned meanwhile
                foreach (StoredHeader header in some)
                {
                    if (HeaderLogs.TryRead(header.Rlp, out HeaderLogs logs) && logs.MayHave(query.Wanted))
                        page.Push(new ReceiptsBlockRef(header.Id, logs.Root));
                }

                left -= (ulong)some.Count;
            }

            found.AddRange(page);
            next = last + 1;
        }

        return new LogCandidateBlocks([.. found], next, IsMissing: next > run.Range.Last && run.Range.Last < query.Last);
    }

    public Task<Hash32?> LocateStored(Hash32 transaction) => provider.LocateAsync(ChainId, transaction);

    /// <remarks>
    /// A transaction is absent only if every configured endpoint denies it, because the one that failed may be the only archive.
    /// </remarks>
    public async Task<LocateResult> Locate(Hash32 transaction)
    {
        HashSet<PeerKey> undecided = [.. stores.EndpointsOf(ChainId)];
        PeerKey[] available =
            [.. (await Clients.FindAsync()).Where(static c => EndpointKey.Is(c.Value)).OrderByDescending(c => c == _latest)];
        undecided.UnionWith(available);
        BlockId? head = stores.Find(ChainId) is { } store
            ? await store.GetHeadAsync(TrustRank.Signed, CancellationToken.None)
            : null;
        await foreach ((PeerKey endpoint, PeerResponse response) in failoverClient.SendAsync(
            ChainId, new GetTransactionBlockRequest(transaction, head?.Number), RetryOptions, available))
        {
            if (response.Value is Hash32 block) return new LocateResult(block, null);

            // NotFound with a problem, such as pruned history, does not prove that the transaction is absent.
            if (response is { Outcome: FetchOutcome.NotFound, Problem: "" }) undecided.Remove(endpoint);
        }

        return new LocateResult(null, undecided.Count == 0 ? null : "an RPC endpoint of this chain failed or is unreachable");
    }

    private async Task<ReceiptsPage> ReadAsync(ReceiptsBlockRef[] blocks, StreamReceiptsRequest? stream)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(blocks.Length, GetReceiptsRequest.BlocksMax);
        ReceiptsPage page = await provider.ReadAsync(ChainId, blocks, DownloadAsync, stream);

        // Only a stream ends if there is no source. JSON-RPC reports that as a transient error.
        return page.Fault == ReceiptsFault.NoSource && stream is not null && await HasSources() ? AwaitNewSource(page) : page;
    }

    private static ReceiptsPage AwaitNewSource(ReceiptsPage page) =>
        new(page.Lists, "a new data source is not connected yet", ReceiptsFault.Unavailable);

    private async Task<ReceiptsPage> DownloadAsync(WantedReceipts wanted)
    {
        uint turn = _downloads++;
        IReadOnlyList<ReceiptSource> asked = [];
        (ReceiptsPage page, PeerKey? latest) =
            await downloader.DownloadAsync(ChainId, wanted, async () => asked = await FindSourcesAsync(turn));
        _latest = latest ?? _latest;
        if (page.Fault != ReceiptsFault.Denied) return page;

        // A source may have been added during the download. Check the nodes first, because they become listed meanwhile.
        if (await HasUnlistedNodeAsync()) return AwaitNewSource(page);
        return (await FindSourcesAsync()).All(source => asked.Any(a => a.Key == source.Key)) ? page : AwaitNewSource(page);
    }

    /// <summary>
    /// Reads headers in descending order from a height. Older versions stored blocks without a header; in that case it is rebuilt
    /// from the payload.
    /// </summary>
    private async Task<IReadOnlyList<StoredHeader>> ReadDownAsync(IBlockStore store, ulong from, int countMax)
    {
        IReadOnlyList<StoredHeader> page = await store.ReadHeadersAsync(from, TrustRank.Signed, countMax, CancellationToken.None);
        if (page.Count > 0 || await store.GetAsync(from, TrustRank.Signed, CancellationToken.None) is not { } block) return page;
        byte[] header = new byte[BlockHeaderView.SizeMax];
        int written = HeaderExtractor.Extract(stores.SpecOf(ChainId)!, block.Wire.Span, block.Id, header);
        return written == 0 ? [] : [new StoredHeader(block.Id, block.ParentHash, header[..written])];
    }

    /// <summary>Returns the client that last served receipts first, and the fleet's own nodes last.</summary>
    /// <param name="turn">Rotates the nodes, which spreads the load.</param>
    private async Task<IReadOnlyList<ReceiptSource>> FindSourcesAsync(uint turn = 0)
    {
        // The chain may still list an endpoint that is no longer configured, and may not list a new source yet.
        PeerKey[] configured =
            [.. stores.ConfiguredSourcesOf(ChainId).Where(static s => ExecutionSourceCache.IsExecution(s.Value))];
        ILookup<bool, ReceiptSource> isNode = (await Clients.FindAllAsync())
            .Where(s => s.Condition != SourceCondition.Unavailable || !EndpointKey.Is(s.Key.Value) || configured.Contains(s.Key))
            .UnionBy(configured.Select(static key => new ReceiptSource(key, SourceCondition.Unavailable)), static s => s.Key)
            .ToLookup(static s => NodeSourceKey.Is(s.Key.Value));
        ReceiptSource[] nodes = [.. isNode[true]];
        int first = (int)(turn % Math.Max(1, nodes.Length));
        return [.. isNode[false].OrderByDescending(s => s.Key == _latest), .. nodes[first..], .. nodes[..first]];
    }

    /// <summary>True if a node is about to become a data source, which takes a few seconds after it was added.</summary>
    private async Task<bool> HasUnlistedNodeAsync()
    {
        if (!nodeSources.CurrentValue.IsOn) return false;
        IReadOnlyList<PeerKey> listed = Clients.Listed;
        string[] names = await GrainFactory.GetNodeRegistry().List();
        NodeReport?[] unlisted = await Task.WhenAll(names
            .Where(name => !listed.Contains(NodeSourceKey.Of(name)))
            .Select(name => GrainFactory.GetNode(name).GetReport()));
        return Array.Exists(unlisted, n => n is { Kind: NodeKind.Engine } && n.ChainId == ChainId);
    }
}
