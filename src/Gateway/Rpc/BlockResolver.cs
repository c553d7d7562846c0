using System.Buffers;
using System.Text.Json;
using Microsoft.Extensions.Options;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Heads;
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
    IGrainFactory grains, HeadsReportCache heads, GenesisBlocks genesis,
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
    private readonly SizedLruCache<StoredPayload> _cache = new(CacheBytes, static block => block.Wire.Length);
    private readonly CallerBudget _slots = new(() => settings.CurrentValue.RpcLimits.Blocks);

    public delegate void Writer(Utf8JsonWriter result, ExecutionPayloadView payload);

    /// <summary>Resolves a parameter to a height, which is null if no such block is stored.</summary>
    public Task<(ulong? Number, Hash32? Hash)> ResolveAsync(RpcCall call, int index) =>
        ResolveAsync(call, call[index], $"parameter {index}");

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
                return (call.Chain.Spec.Genesis.Number, null);
            case "latest":
                return await latest.FindAsync(call.Chain.ChainId) is { } head ? (head.Number, head.Hash) : (null, null);
            default:
                TrustedHeads trusted = await heads.FindSourceAsync(call.Chain.ChainId);
                if (trusted.Problem is { } problem) throw RpcException.Server($"the {tag} block is not known: {problem}");
                return (tag == "safe" ? trusted.Safe : trusted.Finalized) is { } block
                    ? (block.Number, block.Hash)
                    : throw RpcException.Server(
                        $"the {tag} block is not known: the trusted source of this chain does not know it yet");
        }
    }

    /// <summary>
    /// Resolves a height or tag parameter to a canonical block selector. Returns null if there is no such block.
    /// </summary>
    public async Task<BlockSelector?> SelectAsync(RpcCall call, int index)
    {
        (ulong? number, Hash32? hash) = await ResolveAsync(call, index);
        if (number is null) return null;
        string? tag = call[index].ValueKind == JsonValueKind.String ? call[index].GetString() : null;
        return tag is "safe" or "finalized" ? new BlockSelector(number, hash, tag) : new BlockSelector(number);
    }

    /// <summary>Reads a canonical block and applies a function to it, while holding one of the caller's slots.</summary>
    /// <param name="isQuick">True if the function takes about as long as decoding the block.</param>
    /// <returns>Whether the block was found, and the function's result.</returns>
    public async Task<(bool IsFound, T? Seen)> InspectAsync<T>(
        RpcCall call, BlockSelector name, StoredPayloads.Inspector<T> inspect, bool isQuick = false)
    {
        if (name.Number is { } number) await genesis.FetchAsync(call.Chain.Spec, number);
        else await genesis.FetchAsync(call.Chain.Spec, name.Hash!.Value);
        using IDisposable slot = await EnterAsync(call);
        return await InspectInSlotAsync(call, name, inspect, isQuick);
    }

    private async Task<(bool IsFound, T? Seen)> InspectInSlotAsync<T>(
        RpcCall call, BlockSelector name, StoredPayloads.Inspector<T> inspect, bool isQuick)
    {
        if (await ReadAsync(grains.GetReader(call.Chain.ChainId), name) is not { } block) return (false, default);
        return isQuick && block.Wire.Length <= SmallBytes
            ? (true, StoredPayloads.Read(call.Chain.Spec, block, inspect))
            : (true, await InspectAsync(call.Chain.Spec, block, inspect));
    }

    private async Task<StoredPayload?> ReadAsync(IBlockReaderGrain reader, BlockSelector name)
    {
        if (name.Number is { } number)
        {
            BlockPage page = await reader.Read(new BlockPageQuery(number, number, 1, 1, TimeSpan.Zero));
            StoredPayload? only = page.Blocks is [{ } read] ? read : null;
            if (only is not null) _cache.Add(only.Block.Hash, only);
            return name.Hash is { } expected && only?.Block.Hash != expected
                ? throw Missing(name.Tag!, new BlockId(number, expected), only) : only;
        }

        // Do not serve non-canonical blocks or blocks trusted only by a caller.
        Hash32 hash = name.Hash!.Value;
        if ((_cache.Find(hash) ?? await reader.GetByHash(hash)) is not { } block) return null;
        _cache.Add(hash, block);
        return name.IsKnown || await reader.GetRank(block.Block) is not null ? block : null;
    }

    public Task<T> InspectAsync<T>(ChainSpec chain, StoredPayload block, StoredPayloads.Inspector<T> inspect) =>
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
        await genesis.FetchAsync(call.Chain.Spec, id.Number);
        using IDisposable slot = await EnterAsync(call);
        if (known.Find(id.Hash) is { } read) return read;
        (_, BlockTransactions? block) = await InspectInSlotAsync(call, new BlockSelector(id.Number), payload =>
        {
            if (payload.BlockHash != id.Hash) return null;
            Hash32[] hashes = new Hash32[payload.Transactions.Count];
            for (int i = 0; i < hashes.Length; i++) hashes[i] = Keccak256.Hash(payload.Transactions[i]);
            return new BlockTransactions(id, payload.ParentHash, payload.ReceiptsRoot, hashes);
        }, isQuick: false);
        if (block is not null) known.Add(block);
        return block;
    }

    public Task<byte[]> ReadHeaderAsync(ChainSpec chain, StoredPayload block) => InspectAsync(chain, block, static payload =>
    {
        ArrayBufferWriter<byte> header = new();
        using (Utf8JsonWriter writer = new(header)) BlockJson.WriteHeader(writer, payload);
        return header.WrittenSpan.ToArray();
    });

    public void Dispose() => _threads.Dispose();

    /// <summary>Acquires a slot for reading blocks or states. Dispose the result to release it.</summary>
    /// <param name="what">Describes the work in the timeout error.</param>
    public async ValueTask<IDisposable> EnterAsync(RpcCall call, string what = "blocks are read")
    {
        IDisposable? slot = await _slots.TakeAsync(
            call.Caller.Id, 1, settings.CurrentValue.RpcLimits.TurnTimeout, time, call.Caller.Aborted);
        if (slot is null) metrics.Refused(nameof(RpcLimits.BlocksMax));
        return slot ?? throw new RpcException(RpcError.Busy(what));
    }

    /// <summary>
    /// Creates the error for a block that the trusted source reports but that is not stored. A null result would mean that the
    /// block does not exist. op-node interprets errors containing "block not found", "header not found" or "unknown block" the
    /// same way (op-service/eth), and would reset to genesis or to its own finalized block.
    /// </summary>
    private static RpcException Missing(string tag, BlockId expected, StoredPayload? stored) => RpcException.Server(stored is null
        ? $"the {tag} block {expected.Number} {expected.Hash} is named by the trusted source of this chain but "
            + $"is not stored here yet: post a range that covers it"
        : $"block {expected.Number} is stored here as {stored.Block.Hash}, "
            + $"but the trusted source of this chain names {expected.Hash} as {tag}");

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
