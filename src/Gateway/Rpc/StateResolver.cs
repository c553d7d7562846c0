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

    private static readonly JsonElement Latest = JsonElement.Parse("\"latest\"");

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
        {
            return elsewhere;
        }

        string what = hash?.ToString() ?? number?.ToString(CultureInfo.InvariantCulture) ?? "latest";
        throw RpcException.Server(named.Length > 0
            ? $"the state of block {what} is stored, but a different block is canonical at its height"
            : $"the state of block {what} is not available: {Describe(states)}");
    }

    private async Task<(ulong? Number, Hash32? Hash, bool IsCanonical)> ReadAsync(RpcCall call, int index)
    {
        JsonElement block = call[index].ValueKind is JsonValueKind.Undefined or JsonValueKind.Null ? Latest : call[index];
        (JsonElement height, Hash32? named, bool isCanonical) = Read(block, index);
        if (named is not null) return (null, named, isCanonical);
        (ulong? number, Hash32? hash) = await blocks.ResolveAsync(call, height, $"parameter {index}");

        // A hash just resolved from a tag needs no canonical check.
        return (number, hash, hash is null);
    }

    /// <summary>Splits a block parameter, which may be an EIP-1898 object, into either a number or tag, or a hash.</summary>
    public static (JsonElement Height, Hash32? Hash, bool IsCanonical) Read(JsonElement block, int index)
    {
        if (RpcCall.TryReadHash(block, out Hash32 id)) return (default, id, false);
        if (block.ValueKind != JsonValueKind.Object) return (block, null, true);
        JsonElement number = RpcCall.Member(block, "blockNumber");
        JsonElement hash = RpcCall.Member(block, "blockHash");
        if (hash.ValueKind == JsonValueKind.Undefined && number.ValueKind != JsonValueKind.Undefined) return (number, null, true);
        return number.ValueKind == JsonValueKind.Undefined && RpcCall.TryReadHash(hash, out id)
            ? (default, id, RpcCall.Member(block, "requireCanonical").ValueKind == JsonValueKind.True)
            : throw RpcException.InvalidParameters($"parameter {index} must have either a blockNumber or a 32-byte blockHash");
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
        if (heights.Length == 0) return "no state of this chain is stored";
        string highest = string.Join(", ", heights.TakeLast(ListedMax));
        return heights.Length switch
        {
            1 => $"state is stored for block {highest}",
            <= ListedMax => $"state is stored for blocks {highest}",
            _ => $"state is stored for {heights.Length} blocks, of which the highest are {highest}",
        };
    }
}
