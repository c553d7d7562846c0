using System.Buffers;
using System.Text.Json;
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

/// <summary>Finds the blocks that calls name, and unpacks them. Each is read and looked at in one turn of its caller, so that
/// there are never more of them in memory than places, besides some that are kept packed.</summary>
internal sealed class BlockResolver(
    IGrainFactory grains, HeadsReportCache heads, GenesisBlocks genesis, LatestBlocks latest, GatewaySettings settings, TimeProvider time,
    CallerMetrics metrics) : IDisposable
{
    /// <summary>Bytes of blocks that stay in memory as they are stored: many calls look at one twice, and a batch may ask for
    /// many things of one.</summary>
    private const long CacheBytes = 16L << 20;

    /// <summary>A smaller block is unpacked in less time than another thread takes to begin.</summary>
    private const int SmallBytes = 64 << 10;

    private readonly BlockThreads _threads = new(() => settings.RpcLimits.BlocksMax);
    private readonly SizedLruCache<StoredPayload> _cache = new(CacheBytes, static block => block.Wire.Length);
    private readonly CallerBudget _slots = new(() => (settings.RpcLimits.BlocksMax, settings.RpcLimits.CallerBlocksMax));

    public delegate void Writer(Utf8JsonWriter result, ExecutionPayloadView payload);

    /// <summary>The height that a parameter names. Null where the chain has no such block here.</summary>
    public Task<(ulong? Number, Hash32? Hash)> ResolveAsync(RpcCall call, int index) =>
        ResolveAsync(call, call[index], $"parameter {index}");

    /// <summary>The same for a value that stands elsewhere.</summary>
    /// <param name="name">What it is called in an error.</param>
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

    /// <summary>The canonical block that a parameter names by its height or a tag. Null where it is not here.</summary>
    public async Task<BlockSelector?> SelectAsync(RpcCall call, int index)
    {
        (ulong? number, Hash32? hash) = await ResolveAsync(call, index);
        if (number is null) return null;
        string? tag = call[index].ValueKind == JsonValueKind.String ? call[index].GetString() : null;
        return tag is "safe" or "finalized" ? new BlockSelector(number, hash, tag) : new BlockSelector(number);
    }

    /// <summary>Reads a canonical block and looks at it, in one turn of the caller.</summary>
    /// <param name="isQuick">Whether this takes about as long as to unpack it.</param>
    /// <returns>What was seen; false where the block is not here.</returns>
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

        // What lost its height, or has only some caller's word for it, is not served.
        Hash32 hash = name.Hash!.Value;
        if ((_cache.Find(hash) ?? await reader.GetByHash(hash)) is not { } block) return null;
        _cache.Add(hash, block);
        return name.IsKnown || await reader.GetRank(block.Block) is not null ? block : null;
    }

    public Task<T> InspectAsync<T>(ChainSpec chain, StoredPayload block, StoredPayloads.Inspector<T> inspect) =>
        _threads.RunAsync(() => StoredPayloads.Read(chain, block, inspect));

    /// <summary>The highest stored block as op-node names it; null where there is none, it belongs to another chain, or the
    /// caller's turn did not come.</summary>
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
            return null;   // a status is worth having without it
        }
    }

    /// <summary>The hashes of a canonical block's transactions. Null where the block is not here.</summary>
    /// <param name="known">Keeps them. If another call has read them meanwhile, they are there.</param>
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

    /// <summary>Waits for a place among the calls that read blocks or states, to be given back.</summary>
    /// <param name="what">What the error calls the work, if no place comes free in time.</param>
    public async ValueTask<IDisposable> EnterAsync(RpcCall call, string what = "blocks are read")
    {
        IDisposable? slot = await _slots.TakeAsync(
            call.Caller.Id, 1, settings.RpcLimits.TurnTimeout, time, call.Caller.Aborted);
        if (slot is null) metrics.Refused(nameof(RpcLimits.BlocksMax));
        return slot ?? throw new RpcException(RpcError.Busy(what));
    }

    /// <summary>The source knows a block that is not here. Null would say that there is none; and op-node takes every text with "block
    /// not found", "header not found" or "unknown block" in it for the same (op-service/eth), so that it would begin anew at genesis
    /// or at its own finalized block.</summary>
    private static RpcException Missing(string tag, BlockId expected, StoredPayload? stored) => RpcException.Server(stored is null
        ? $"the {tag} block {expected.Number} {expected.Hash} is named by the trusted source of this chain but is not stored here yet: post a range that covers it"
        : $"block {expected.Number} is stored here as {stored.Block.Hash}, but the trusted source of this chain names {expected.Hash} as {tag}");

    /// <summary>Writes a block, or null where there is none.</summary>
    /// <param name="isQuick">Whether this takes about as long as to unpack it.</param>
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
