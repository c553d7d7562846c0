using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Following;

/// <summary>
/// Follows one chain for all streams, subscriptions and filters of a gateway, so that a new block or a reorg costs the same for
/// any number of them. Thread-safe.
/// </summary>
/// <remarks>
/// A read is shared only for one state of the heads, so a reader that was woken never gets an earlier result. It also expires,
/// which reveals blocks that changed no head. Nothing runs while the chain has no readers.
/// </remarks>
internal sealed class ChainFollower
{
    /// <summary>Maximum size of the blocks that are kept for late readers. Streams reserve only what they send.</summary>
    private const long KeptBytesMax = 8 << 20;

    /// <summary>How long a result is shared.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMilliseconds(500);

    private readonly ulong _chainId;
    private readonly IGrainFactory _grains;
    private readonly PayloadSource _payloads;
    private readonly TimeProvider _time;
    private readonly RecentBlocks _recent = new();
    private readonly SharedCalls<(long Sequence, ulong First, BlockId Descendant, bool HasHeaders), ServedBlock[]> _reads;
    private readonly SharedCalls<(ReceiptsBlockRef Block, int BytesMax), ReceiptsPage> _receipts =
        new(static _ => Task.CompletedTask);
    private readonly SharedCalls<long, ChainReport> _reports;
    private long _keptBytes;

    public ChainFollower(ulong chainId, IGrainFactory grains, PayloadSource payloads, TimeProvider time)
    {
        _chainId = chainId;
        _grains = grains;
        _payloads = payloads;
        _time = time;
        _reads = new(KeepBlocksAsync);
        _reports = new(_ => KeepAsync());
        Heads = new HeadWatch(chainId, grains, time);
        Forks = new ForkFinder(chainId, grains, _recent, Heads, KeepAsync);
        Chunks = new ChunkWatch(chainId, grains, time, KeepAsync);
    }

    public HeadWatch Heads { get; }

    public ForkFinder Forks { get; }

    public ChunkWatch Chunks { get; }

    /// <summary>Starts or joins the read of a page. An empty result may be outdated, so it must only delay a stream.</summary>
    /// <param name="descendant">The block to which the result must link.</param>
    public async Task<ServedPage> ReadAsync(ulong first, ulong last, BlockId descendant, bool includeHeaders = false)
    {
        ServedBlock[] blocks = await _reads.JoinAsync(
            (Heads.Sequence, first, descendant, includeHeaders), () => ReadPageAsync(first, descendant, includeHeaders));
        return new ServedPage([.. blocks.TakeWhile(b => b.Block.Number <= last)]);
    }

    /// <summary>Reads receipts for a stream. The streams that have caught up share the call for a new block.</summary>
    public Task<ReceiptsPage> ReadReceiptsAsync(StreamReceiptsRequest request)
    {
        return request is { IsHistory: false, Blocks: [var only] }
            ? _receipts.JoinAsync((only, request.BytesMax), CallAsync)
            : CallAsync();

        Task<ReceiptsPage> CallAsync() => _grains.GetReceipts(_chainId).ReadForStream(request);
    }

    /// <summary>Returns the chain's anchors, which take the place of the heads if the chain is not followed.</summary>
    public async Task<Anchor[]> GetAnchorsAsync() =>
        (await _reports.JoinAsync(Heads.Sequence, () => _grains.GetChain(_chainId).GetReport())).Anchors;

    private async Task<ServedBlock[]> ReadPageAsync(ulong first, BlockId descendant, bool includeHeaders)
    {
        BlockPageQuery query = PageSize.Smallest.Query(first, descendant.Number) with { IncludeHeaders = includeHeaders };
        ServedBlock[] blocks = await _payloads.ReadAsync(_chainId, query with { IncludeCallers = true, Descendant = descendant });
        foreach (ServedBlock block in blocks) _recent.Add(block.Block, block.ParentHash);
        return blocks;
    }

    private Task KeepAsync() => Task.Delay(Lifetime, _time);

    private async Task KeepBlocksAsync(ServedBlock[] blocks)
    {
        long bytes = blocks.Sum(static b => (long)b.Wire.Length);
        bool fits = Interlocked.Add(ref _keptBytes, bytes) <= KeptBytesMax;
        if (fits || bytes == 0) await KeepAsync();
        Interlocked.Add(ref _keptBytes, -bytes);
    }
}
