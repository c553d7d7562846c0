using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Trie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>Gets the receipts of stored blocks, and the logs in them.</summary>
internal sealed class BlockLogs(
    IGrainFactory grains, BlockResolver blocks, ReceiptCache cache, GatewaySettings settings, TimeProvider time,
    CallerMetrics metrics)
{
    /// <summary>Blocks that are asked for one by one, at a time.</summary>
    private const int RecentRequestsMax = 256;

    /// <summary>Readers that catch up with a chain at a time: each holds the receipts of many blocks.</summary>
    private const int GapsMax = 4;

    /// <summary>What nobody gave is not asked for again before this time has passed.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    private readonly CallerBudget _slots = new(settings.RpcLimits.ReceiptReadsMax, settings.RpcLimits.CallerReceiptReadsMax);
    private readonly SemaphoreSlim _gaps = new(GapsMax);
    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, (long At, Task<Receipt[]?> Read)> _recentRequests = [];

    /// <summary>Where the receipts of a block are, for whoever is asked.</summary>
    public static ReceiptsBlockRef RefOf(ExecutionPayloadView payload) =>
        new(new BlockId(payload.BlockNumber, payload.BlockHash), payload.ReceiptsRoot);

    /// <summary>Waits for a place among the calls that hold receipts, to be given back once they are written; null where none
    /// came free in time.</summary>
    public async ValueTask<IDisposable?> EnterAsync(RpcCall call)
    {
        IDisposable? place = await _slots.TakeAsync(
            call.Caller.Id, 1, 2 * settings.RpcLimits.TurnTimeout, time, call.Caller.Aborted);
        if (place is null) metrics.Refused(nameof(RpcLimits.ReceiptReadsMax));
        return place;
    }

    /// <summary>Reads the receipts of blocks, as many as one call may ask for.</summary>
    /// <returns>Those of each block; null where nobody gave them, and then why. Without a reason, the rest comes with the next
    /// call.</returns>
    public async Task<(Receipt[]?[] Receipts, string Problem)> ReadAsync(GatewayChain chain, ReceiptsBlockRef[] blockRefs)
    {
        // Nobody has to be asked for the receipts of a block without transactions.
        Receipt[]?[] found = [.. blockRefs.Select(p => p.Root == OrderedTrie.EmptyRoot ? [] : FindCached(p.Block.Hash))];
        int[] missing = [.. Enumerable.Range(0, blockRefs.Length).Where(i => found[i] is null)];
        if (missing.Length == 0) return (found, "");
        ReceiptsPage page = await grains.GetReceipts(chain.ChainId).ReadPart([.. missing.Select(i => blockRefs[i])]);
        for (int i = 0; i < missing.Length; i++)
        {
            if (page.Lists[i] is not { } list || !ReceiptList.TryRead(list, out Receipt[]? receipts)) continue;
            found[missing[i]] = receipts;

            // A search passes by. Whoever names a block asks for more of it.
            if (blockRefs.Length == 1) cache.Add(blockRefs[missing[i]].Block.Hash, list);
        }

        return (found, page.Problem);
    }

    /// <summary>Reads the receipts of one block; null where nobody gave them. Clients are asked once, however many callers wait
    /// for a new block.</summary>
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

    /// <summary>Reads a part of many blocks that a reader has missed. After an outage all of them do, so they take
    /// turns.</summary>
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

    /// <summary>Reads the receipts of many blocks in few calls, for whoever asks for them next.</summary>
    public async Task ReadAheadAsync(GatewayChain chain, IEnumerable<ReceiptsBlockRef> blockRefs)
    {
        ReceiptsBlockRef[] missing = [.. blockRefs.Where(p => p.Root != OrderedTrie.EmptyRoot && cache.Find(p.Block.Hash) is null)];
        foreach (ReceiptsBlockRef[] some in missing.Chunk(GetReceiptsRequest.BlocksMax))
        {
            ReceiptsPage page = await grains.GetReceipts(chain.ChainId).ReadPart(some);
            for (int i = 0; i < some.Length; i++)
            {
                if (page.Lists[i] is { } list) cache.Add(some[i].Block.Hash, list);
            }
        }
    }

    /// <summary>Looks through headers for blocks that may have certain logs.</summary>
    public Task<LogCandidateBlocks> FindCandidatesAsync(GatewayChain chain, LogQuery query) => grains.GetReceipts(chain.ChainId).Find(query);

    /// <inheritdoc cref="HeadFeed.FindReorgedAsync"/>
    public Task<(byte[] Headers, BlockId? Stayed)?> FindReorgedAsync(GatewayChain chain, BlockId published) =>
        HeadFeed.FindReorgedAsync(chain.Spec, grains.GetReader(chain.ChainId), blocks, published);

    /// <summary>The receipts of a block as far as somebody has asked for them lately; else null.</summary>
    public Receipt[]? FindCached(Hash32 block) =>
        cache.Find(block) is { } list && ReceiptList.TryRead(list, out Receipt[]? receipts) ? receipts : null;

    /// <summary>Whether the chain has left a block, or it was deleted.</summary>
    public async Task<bool> IsGoneAsync(GatewayChain chain, BlockId block) =>
        await grains.GetReader(chain.ChainId).GetRank(block) is null;

    /// <summary>The logs of a block that pass a filter, each as an object of its own.</summary>
    /// <returns>Null if the block is not stored any more. One that the chain has left still is.</returns>
    public async Task<List<byte[]>?> FindAsync(GatewayChain chain, BlockId block, Receipt[] receipts, LogFilter filter)
    {
        if (!Array.Exists(receipts, r => HasAny(r, filter))) return [];
        return await grains.GetReader(chain.ChainId).GetByHash(block.Hash) is { } stored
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
        BlockId block = new(payload.BlockNumber, payload.BlockHash);
        ArrayBufferWriter<byte> buffer = new();
        using Utf8JsonWriter writer = new(buffer);
        ulong? timestampMs = TimeDeposit.TimeOf(payload);
        int logIndex = 0;
        for (int i = 0; i < receipts.Length; i++)
        {
            Hash32? transaction = null;
            for (LogReader logs = receipts[i].ReadLogs(); logs.TryRead(out LogView log); logIndex++)
            {
                if (!filter.Matches(log)) continue;
                transaction ??= Keccak256.Hash(payload.Transactions[i]);
                buffer.ResetWrittenCount();
                writer.Reset();
                ReceiptJson.WriteLog(writer, log, block, payload.Timestamp, timestampMs, transaction.Value, i, logIndex);
                writer.Flush();
                found.Add(buffer.WrittenSpan.ToArray());
            }
        }

        return found;
    }
}
