using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Trie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Following;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>Reads the receipts and logs of stored blocks.</summary>
internal sealed class BlockLogs(
    IGrainFactory grains, BlockResolver blocks, ReceiptCache cache, GatewaySettings settings, TimeProvider time,
    CallerMetrics metrics, ChainFollowers followers, ReceiptErrors errors)
{
    /// <summary>Maximum number of tracked single-block reads.</summary>
    private const int RecentRequestsMax = 256;

    /// <summary>Maximum concurrent catch-up readers, each of which holds the receipts of many blocks.</summary>
    private const int GapsMax = 4;

    /// <summary>Minimum delay before unavailable receipts are requested again.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    private readonly CallerBudget _slots = new(settings.RpcLimits.ReceiptReadsMax, settings.RpcLimits.CallerReceiptReadsMax);
    private readonly SemaphoreSlim _gaps = new(GapsMax);
    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, (long At, Task<Receipt[]?> Read)> _recentRequests = [];

    /// <summary>Returns the reference used to request a block's receipts.</summary>
    public static ReceiptsBlockRef RefOf(ExecutionPayloadView payload) =>
        new(new BlockId(payload.BlockNumber, payload.BlockHash), payload.ReceiptsRoot);

    /// <summary>Acquires a slot for holding receipts, to be released once they are written. Returns null on timeout.</summary>
    public async ValueTask<IDisposable?> EnterAsync(RpcCall call)
    {
        IDisposable? place = await _slots.TakeAsync(
            call.Caller.Id, 1, 2 * settings.RpcLimits.QueueTimeout, time, call.Caller.Aborted);
        if (place is null) metrics.Refused(nameof(RpcLimits.ReceiptReadsMax), call.Caller.Id);
        return place;
    }

    /// <summary>Reads the receipts of several blocks, up to the limit of one grain call.</summary>
    /// <returns>
    /// Each block's receipts, or null if unavailable, and the error for the first null. Without an error, the first block has its
    /// receipts, and the nulls need another call.
    /// </returns>
    public async Task<(Receipt[]?[] Receipts, RpcError? Error)> ReadAsync(GatewayChain chain, ReceiptsBlockRef[] blockRefs)
    {
        // A block without transactions needs no request.
        Receipt[]?[] found = [.. blockRefs.Select(p => p.Root == OrderedTrie.EmptyRoot ? [] : FindCached(p.Block.Hash))];
        int[] missing = [.. Enumerable.Range(0, blockRefs.Length).Where(i => found[i] is null)];
        if (missing.Length == 0) return (found, null);
        ReceiptsPage page = await grains.GetReceipts(chain.ChainId).ReadPart([.. missing.Select(i => blockRefs[i])]);
        for (int i = 0; i < missing.Length; i++)
        {
            if (page.Lists[i] is not { } list || !ReceiptList.TryRead(list, out Receipt[]? receipts)) continue;
            found[missing[i]] = receipts;

            // Cache only single-block reads, which tend to repeat. A range scan does not revisit blocks.
            if (blockRefs.Length == 1) cache.Add(blockRefs[missing[i]].Block.Hash, list);
        }

        int first = Array.FindIndex(found, static f => f is null);
        bool hasFailed = first == 0 || (first > 0 && page.Problem.Length > 0);
        return (found, hasFailed ? await errors.ExplainAsync(chain, blockRefs[first].Block.Number, page) : null);
    }

    /// <summary>
    /// Reads one block's receipts, or returns null if they are unavailable. Concurrent callers share one request.
    /// </summary>
    public Task<Receipt[]?> ReadAsync(GatewayChain chain, ReceiptsBlockRef place)
    {
        lock (_lock)
        {
            foreach ((Hash32 block, (long at, Task<Receipt[]?> old)) in _recentRequests.ToArray())
            {
                if (old.IsCompleted && time.GetElapsedTime(at) >= RetryAfter) _recentRequests.Remove(block);
            }

            if (_recentRequests.TryGetValue(place.Block.Hash, out (long At, Task<Receipt[]?> Read) last)) return last.Read;
            Task<Receipt[]?> read = ReadOneAsync();
            if (_recentRequests.Count < RecentRequestsMax) _recentRequests[place.Block.Hash] = (time.GetTimestamp(), read);
            return read;
        }

        async Task<Receipt[]?> ReadOneAsync() => (await ReadAsync(chain, [place])).Receipts[0];
    }

    /// <summary>
    /// Reads a chunk of the blocks that a reader missed. Concurrency is limited, because all readers catch up together after an
    /// outage.
    /// </summary>
    public async Task<SubscriptionChunk> ThrottleCatchUpAsync(Func<Task<SubscriptionChunk>> read)
    {
        if (!await _gaps.WaitAsync(TimeSpan.FromSeconds(1))) return SubscriptionChunk.Unavailable;
        try
        {
            return await read();
        }
        finally
        {
            _gaps.Release();
        }
    }

    /// <summary>Prefetches the receipts of many blocks into the cache, in batches.</summary>
    public async Task ReadAheadAsync(GatewayChain chain, IEnumerable<ReceiptsBlockRef> blockRefs)
    {
        ReceiptsBlockRef[] missing =
            [.. blockRefs.Where(p => p.Root != OrderedTrie.EmptyRoot && cache.Find(p.Block.Hash) is null)];
        foreach (ReceiptsBlockRef[] some in missing.Chunk(GetReceiptsRequest.BlocksMax))
        {
            ReceiptsPage page = await grains.GetReceipts(chain.ChainId).ReadPart(some);
            for (int i = 0; i < some.Length; i++)
            {
                if (page.Lists[i] is { } list) cache.Add(some[i].Block.Hash, list);
            }
        }
    }

    /// <summary>Scans header bloom filters for blocks that may contain matching logs.</summary>
    public Task<LogCandidateBlocks> FindCandidatesAsync(GatewayChain chain, LogQuery query) =>
        grains.GetReceipts(chain.ChainId).Find(query);

    /// <inheritdoc cref="RemovedHeads.FindAsync"/>
    public async Task<RemovedHeads> FindRemovedAsync(GatewayChain chain, BlockId published)
    {
        ChainFollower follower = followers.Of(chain.ChainId);
        return await RemovedHeads.FindAsync(chain.Spec, follower, blocks, published, await follower.Heads.GetRecentAsync());
    }

    /// <summary>Returns a block's cached receipts, or null.</summary>
    public Receipt[]? FindCached(Hash32 block) =>
        cache.Find(block) is { } list && ReceiptList.TryRead(list, out Receipt[]? receipts) ? receipts : null;

    /// <summary>Returns whether a block was reorged out or deleted.</summary>
    public async Task<bool> IsGoneAsync(GatewayChain chain, BlockId block) =>
        await grains.GetReader(chain.ChainId).GetRank(block) is null;

    /// <summary>Returns a block's logs that match a filter, each as a JSON object.</summary>
    /// <returns>Null if the block is no longer stored. Reorged-out blocks remain stored.</returns>
    public async Task<List<byte[]>?> FindAsync(GatewayChain chain, BlockId block, Receipt[] receipts, LogFilter filter)
    {
        if (!Array.Exists(receipts, r => HasAny(r, filter))) return [];
        return await blocks.Payloads.GetByHashAsync(chain.ChainId, block.Hash) is { } stored
            ? await blocks.InspectAsync(chain.Spec, stored, payload => Write(payload, receipts, filter)) : null;
    }

    private static bool HasAny(Receipt receipt, LogFilter filter)
    {
        for (LogReader logs = receipt.ReadLogs(); logs.TryRead(out LogView log);)
        {
            if (filter.Matches(log)) return true;
        }

        return false;
    }

    private static List<byte[]> Write(ExecutionPayloadView payload, Receipt[] receipts, LogFilter filter)
    {
        List<byte[]> found = [];
        ArrayBufferWriter<byte> buffer = new();
        using Utf8JsonWriter writer = new(buffer);
        LogJsonWriter logWriter = new(payload);
        int logIndex = 0;
        for (int i = 0; i < receipts.Length; i++)
        {
            for (LogReader logs = receipts[i].ReadLogs(); logs.TryRead(out LogView log); logIndex++)
            {
                if (!filter.Matches(log)) continue;
                buffer.ResetWrittenCount();
                writer.Reset();
                logWriter.Write(writer, payload, log, i, logIndex);
                writer.Flush();
                found.Add(buffer.WrittenSpan.ToArray());
            }
        }

        return found;
    }
}
