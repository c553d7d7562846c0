using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;

namespace OpSync.Gateway.Rpc;

/// <summary>Resolves the state of a block given by number, tag or hash, or by an EIP-1898 object.</summary>
internal sealed class StateResolver(IGrainFactory grains, BlockResolver blocks)
{
    /// <summary>Maximum number of heights listed in an error.</summary>
    private const int ListedMax = 8;

    /// <summary>Returns a block's state, either stored or available from an RPC endpoint.</summary>
    public async Task<StoredState> FindAsync(RpcCall call, int index)
    {
        (ulong? number, Hash32? hash, bool isCanonical) = await ReadAsync(call, index);
        StoredState[] states = (await grains.GetStateReader(call.Chain.ChainId).GetStates()).States;
        StoredState[] named = [.. states.Where(s => hash is { } h ? s.Block.Hash == h : s.Block.Number == number)];
        foreach (StoredState state in named)
        {
            if (!isCanonical || await IsCanonicalAsync(call.Chain.ChainId, state.Block)) return state;
        }

        // If the block is stored, an RPC endpoint may supply proofs for its state.
        if (named.Length == 0 && (number is not null || hash is not null)
            && await grains.GetStateReader(call.Chain.ChainId).Locate(hash is null ? number : null, hash) is { } elsewhere)
            return elsewhere;
        string what = hash?.ToString() ?? number?.ToString(CultureInfo.InvariantCulture) ?? "that was asked for";
        throw RpcException.Server(named.Length > 0
            ? $"the state of block {what} is stored, but the chain has another block at its height"
            : $"the state of block {what} is not available: {Describe(states)}");
    }

    private async Task<(ulong? Number, Hash32? Hash, bool IsCanonical)> ReadAsync(RpcCall call, int index)
    {
        if (call[index].ValueKind == JsonValueKind.Object) return Read(call[index], index);
        if (call.TryGetHash(index, out Hash32 named)) return (null, named, false);
        (ulong? number, Hash32? hash) = await blocks.ResolveAsync(call, index);

        // A hash just resolved from a tag needs no canonical check.
        return (number, hash, hash is null);
    }

    /// <summary>Reads an object that names a block (EIP-1898).</summary>
    public static (ulong? Number, Hash32? Hash, bool IsCanonical) Read(JsonElement block, int index)
    {
        bool hasNumber = block.TryGetProperty("blockNumber"u8, out JsonElement number);
        bool hasHash = block.TryGetProperty("blockHash"u8, out JsonElement hash);
        block.TryGetProperty("requireCanonical"u8, out JsonElement flag);
        bool isCanonical = flag.ValueKind == JsonValueKind.True;
        if (hasNumber && !hasHash && RpcCall.TryReadQuantity(number, out ulong height)) return (height, null, true);
        if (hasHash && !hasNumber && RpcCall.TryReadHash(hash, out Hash32 id)) return (null, id, isCanonical);
        throw RpcException.InvalidParameters(
            $"parameter {index} has neither a blockNumber in hex (0x...) nor a blockHash of 32 bytes, or both");
    }

    /// <summary>
    /// True unless a different block is canonical at that height. If the blocks were pruned, the block that the operator
    /// specified for the state is accepted.
    /// </summary>
    private async Task<bool> IsCanonicalAsync(ulong chainId, BlockId block)
    {
        IBlockReaderGrain reader = grains.GetReader(chainId);
        return await reader.GetRank(block) is not null
            || (await reader.GetRuns(new BlockRange(block.Number, block.Number))).Runs.Length == 0;
    }

    private static string Describe(StoredState[] states)
    {
        ulong[] heights = [.. states.Select(static s => s.Block.Number).Distinct()];
        if (heights.Length == 0) return "this service has no state of this chain";
        string highest = string.Join(", ", heights.TakeLast(ListedMax));
        return heights.Length > ListedMax
            ? $"of the {heights.Length} blocks whose state this service has, the highest are {highest}"
            : $"this service has the state of {(heights.Length == 1 ? "block" : "blocks")} {highest}";
    }
}
