using System.Buffers;
using System.Text.Json;
using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// Resolves and decodes the blocks that calls select. Each block is read and processed while holding a concurrency slot, which
/// bounds the number of blocks in memory, apart from a cache of compressed blocks.
/// </summary>
internal sealed class BlockResolver(
    IGrainFactory grains, PayloadSource payloads, HeadsReportCache heads, OnDemandBlocks onDemand,
    LatestBlocks latest, IOptionsMonitor<GatewaySettings> settings, TimeProvider time,
    CallerMetrics metrics) : IDisposable
{
    /// <summary>
    /// Size of the cache of compressed blocks. Many calls read a block twice, and a batch may query one block repeatedly.
    /// </summary>
    private const long CacheBytes = 16L << 20;

    /// <summary>Smaller blocks are decoded inline, which is faster than switching threads.</summary>
    private const int SmallBytes = 64 << 10;

    private readonly BlockThreads _threads = new(() => settings.CurrentValue.RpcLimits.BlocksMax);
    private readonly SizedLruCache<ServedBlock> _cache = new(CacheBytes, static block => block.Wire.Length);
    private readonly CallerBudget _slots = new(() => settings.CurrentValue.RpcLimits.Blocks);

    public delegate void Writer(Utf8JsonWriter result, ExecutionPayloadView payload);

    /// <summary>Resolves a JSON value to a height, which is null if no such block is stored.</summary>
    /// <param name="name">The value's name in error messages.</param>
    public async Task<(ulong? Number, Hash32? Hash)> ResolveAsync(RpcCall call, JsonElement value, string name)
    {
        (ulong number, string? tag) = RpcCall.ReadHeight(value, name);
        switch (tag)
        {
            case null:
                return (number, null);
            case "earliest":
                return (await ResolveEarliestAsync(call), null);
            case "latest":
                return await latest.FindAsync(call.Chain.ChainId) is { } head ? (head.Number, head.Hash) : (null, null);
            default:
                BlockId block = await ResolveTrustedAsync(call, tag);
                return (block.Number, block.Hash);
        }
    }

    /// <summary>
    /// Returns the lowest stored height, or the start of the followed range while that is being backfilled. A range from the
    /// lowest stored block would then silently omit blocks.
    /// </summary>
    private async Task<ulong> ResolveEarliestAsync(RpcCall call)
    {
        ulong genesis = call.Chain.Spec.Genesis.Number;
        if (await GetRunsAsync(call, 0, long.MaxValue) is not [var lowest, ..]) return genesis;
        return (await heads.FindAsync(call.Chain.ChainId))?.From is { } start
            ? Math.Min(lowest.Range.First, Math.Max(start, genesis + 1))   // the genesis block need not be stored
            : lowest.Range.First;
    }

    /// <summary>Resolves the tag <c>safe</c> or <c>finalized</c>, and fetches its block if it is not stored.</summary>
    private async Task<BlockId> ResolveTrustedAsync(RpcCall call, string tag)
    {
        TrustedHeads trusted = await heads.FindSourceAsync(call.Chain.ChainId);
        if ((tag == "safe" ? trusted.Safe : trusted.Finalized) is not { } block)
            throw RpcException.FromSource(call, $"the {tag} block is unavailable: {trusted.Problem ?? "none is confirmed yet"}");
        await onDemand.FetchAsync(call.Chain.Spec, block, tag);
        return await GetRunsAsync(call, block.Number, block.Number) is [var stored] && stored.LastHash != block.Hash
            ? throw Missing(tag, block, stored.LastHash) : block;
    }

    /// <summary>Returns the contiguous runs of stored blocks, clipped to a range of heights.</summary>
    public async Task<BlockRun[]> GetRunsAsync(RpcCall call, ulong first, ulong last) =>
        (await grains.GetReader(call.Chain.ChainId).GetRuns(new BlockRange(first, last))).Runs;

    /// <summary>
    /// Returns the error for a block that exists, because a higher one is stored, but that is not stored itself.
    /// </summary>
    public async Task<RpcException> NotStoredAsync(RpcCall call, ulong number)
    {
        BlockRun[] runs = await GetRunsAsync(call, 0, number);
        if (runs is [.., var top] && top.Range.Last == number) return new RpcException(RpcError.Reorged);   // stored meanwhile

        // Blocks from the start of the followed range on are being backfilled. Without that range, only gaps may be filled.
        bool isPruned = number < call.Chain.Spec.Genesis.Number
            || ((await heads.FindAsync(call.Chain.ChainId))?.From is { } start ? number < start : runs.Length == 0);
        RpcError error = isPruned ? RpcError.Pruned(number) : RpcError.TryAgain($"block {number} is not stored yet");

        // Indexing frameworks cannot use the stream, so the settings come first. No setting reaches the first block or below.
        string advice = isPruned && number > call.Chain.Spec.Genesis.Number
            ? "; to backfill it, raise chains[].follow.depth, and chains[].keep if that is set"
            : "";
        string hint = StreamHint.ForMethod(call.Chain, call.Method, number);
        return new RpcException(error with { Message = error.Message + advice + hint });
    }

    /// <summary>
    /// Returns the end of an error message about a hash that is not served. It names the stream if the block is canonical with a
    /// caller's rank, and is otherwise empty, because clients recognize a reorg by the exact message.
    /// </summary>
    public async Task<string> FindStreamHintAsync(RpcCall call, Hash32 hash)
    {
        ulong chainId = call.Chain.ChainId;
        using IDisposable slot = await EnterAsync(call);
        if ((await payloads.GetByHashAsync(chainId, hash))?.Block.Number is not { } number) return "";
        ServedBlock[] page = await payloads.ReadAsync(chainId, new BlockPageQuery(number, number, 1, 1, IncludeCallers: true));
        return page is [var only] && only.Block.Hash == hash ? StreamHint.ForMethod(call.Chain, call.Method, number) : "";
    }

    /// <summary>
    /// Resolves the height or tag in parameter 0 to a canonical block selector. Returns null if there is no such block.
    /// </summary>
    public async Task<BlockSelector?> SelectAsync(RpcCall call, JsonElement value)
    {
        (ulong? number, Hash32? hash) = await ResolveAsync(call, value, "parameter 0");
        if (number is null) return null;
        string? tag = value.GetString();
        return tag is "safe" or "finalized" ? new BlockSelector(number, hash, tag) : new BlockSelector(number);
    }

    /// <summary>Reads a canonical block and applies a function to it, while holding one of the caller's slots.</summary>
    /// <param name="isQuick">True if the function takes about as long as decoding the block.</param>
    /// <returns>Whether the block was found, and the function's result.</returns>
    /// <exception cref="RpcException">The block exists but is not stored.</exception>
    public async Task<(bool IsFound, T? Seen)> InspectAsync<T>(
        RpcCall call, BlockSelector name, StoredPayloads.Inspector<T> inspect, bool isQuick = false)
    {
        if (name.Number is { } number) await onDemand.FetchAsync(call.Chain.Spec, number);
        else await onDemand.FetchAsync(call.Chain.Spec, name.Hash!.Value);
        using (await EnterAsync(call))
        {
            if (await InspectInSlotAsync(call, name, inspect, isQuick) is { IsFound: true } found) return found;
        }

        if (name.IsKnown) throw new RpcException(RpcError.Reorged);   // pruned since the call located it
        return name.Number is { } height && height <= (await grains.GetReader(call.Chain.ChainId).GetHead())?.Number
            ? throw await NotStoredAsync(call, height) : default;
    }

    private async Task<(bool IsFound, T? Seen)> InspectInSlotAsync<T>(
        RpcCall call, BlockSelector name, StoredPayloads.Inspector<T> inspect, bool isQuick)
    {
        if (await ReadAsync(call.Chain.ChainId, name) is not { } block) return (false, default);
        return isQuick && block.Wire.Length <= SmallBytes
            ? (true, StoredPayloads.Read(call.Chain.Spec, block, inspect))
            : (true, await InspectAsync(call.Chain.Spec, block, inspect));
    }

    private async Task<ServedBlock?> ReadAsync(ulong chainId, BlockSelector name)
    {
        if (name.Number is { } number)
        {
            ServedBlock[] page = await payloads.ReadAsync(chainId, new BlockPageQuery(number, number, 1, 1));
            ServedBlock? only = page is [{ } read] ? read : null;
            if (only is not null) _cache.Add(only.Block.Hash, only);
            return name.Hash is { } expected && only?.Block.Hash != expected
                ? throw Missing(name.Tag!, new BlockId(number, expected), only?.Block.Hash) : only;
        }

        // Do not serve non-canonical blocks or blocks trusted only by a caller.
        Hash32 hash = name.Hash!.Value;
        if ((_cache.Find(hash) ?? await payloads.GetByHashAsync(chainId, hash)) is not { } block) return null;
        _cache.Add(hash, block);
        return name.IsKnown || await grains.GetReader(chainId).GetRank(block.Block) is not null ? block : null;
    }

    /// <summary>The source of the blocks, for components that decode them with this resolver.</summary>
    public PayloadSource Payloads => payloads;

    public Task<T> InspectAsync<T>(ChainSpec chain, ServedBlock block, StoredPayloads.Inspector<T> inspect) =>
        _threads.RunAsync(() => StoredPayloads.Read(chain, block, inspect));

    /// <summary>
    /// Returns the highest stored block as an op-node block reference. Null if there is none, it belongs to another chain, or no
    /// slot became available.
    /// </summary>
    public async Task<L2BlockRef?> ReadHeadAsync(RpcCall call)
    {
        IBlockReaderGrain reader = grains.GetReader(call.Chain.ChainId);
        if (await reader.GetHead() is not { } head) return null;
        try
        {
            return (await InspectAsync(call, BlockSelector.Known(head), payload =>
                L2BlockRef.TryRead(payload, call.Chain.Spec, out L2BlockRef read) ? read : (L2BlockRef?)null)).Seen;
        }
        catch (RpcException)
        {
            return null;   // the status is still useful without it
        }
    }

    /// <summary>Returns the transaction hashes of a canonical block, or null if the block is not stored.</summary>
    /// <param name="known">Caches the result. Another call may have filled it meanwhile.</param>
    public async Task<BlockTransactions?> ReadTransactionsAsync(RpcCall call, BlockId id, BlockTransactionsCache known)
    {
        await onDemand.FetchAsync(call.Chain.Spec, id.Number);
        using IDisposable slot = await EnterAsync(call);
        if (known.Find(id.Hash) is { } read) return read;
        (_, BlockTransactions? block) = await InspectInSlotAsync(call, new BlockSelector(id.Number), payload =>
        {
            if (payload.BlockHash != id.Hash) throw new RpcException(RpcError.Reorged);
            return new BlockTransactions(id, payload.ParentHash, payload.ReceiptsRoot, payload.Transactions.ComputeHashes());
        }, isQuick: false);
        if (block is not null) known.Add(block);
        return block;
    }

    public Task<byte[]> ReadHeaderAsync(ChainSpec chain, ServedBlock block) => InspectAsync(chain, block, static payload =>
    {
        ArrayBufferWriter<byte> header = new();
        using (Utf8JsonWriter writer = new(header)) BlockJson.WriteHeader(writer, payload);
        return header.WrittenSpan.ToArray();
    });

    public void Dispose() => _threads.Dispose();

    /// <summary>Acquires a slot for reading blocks or states. Dispose the result to release it.</summary>
    /// <param name="what">Describes the work in the timeout error.</param>
    public async ValueTask<IDisposable> EnterAsync(RpcCall call, string what = "concurrent block reads")
    {
        IDisposable? slot = await _slots.TakeAsync(
            call.Caller.Id, 1, settings.CurrentValue.RpcLimits.QueueTimeout, time, call.Caller.Aborted);
        if (slot is null) metrics.Refused(nameof(RpcLimits.BlocksMax), call.Caller.Id);
        return slot ?? throw new RpcException(RpcError.Busy(what));
    }

    /// <summary>
    /// Creates the error for a block that the trusted source reports but that is not stored. A null result would mean that the
    /// block does not exist. op-node interprets errors containing "block not found", "header not found" or "unknown block" the
    /// same way (op-service/eth), and would reset to genesis or to its own finalized block.
    /// </summary>
    private static RpcException Missing(string tag, BlockId expected, Hash32? stored) => new(RpcError.TryAgain(stored is null
        ? $"the {tag} block {expected.Number} {expected.Hash} is not stored here yet"
        : $"block {expected.Number} is stored as {stored}, but the trusted source reports {expected.Hash} as {tag}"));

    /// <summary>Writes a block, or null if it does not exist.</summary>
    /// <param name="isQuick">True if writing takes about as long as decoding the block.</param>
    public async Task WriteAsync(RpcCall call, BlockSelector? name, Writer write, bool isQuick = false)
    {
        bool isWritten = name is { } block && (await InspectAsync(call, block, Write, isQuick)).IsFound;
        if (!isWritten) call.Result.WriteNullValue();

        bool Write(ExecutionPayloadView payload)
        {
            write(call.Result, payload);
            return true;
        }
    }
}
