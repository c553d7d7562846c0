using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Cli.Sidecar;

/// <summary>Reads the JSON-RPC port of the execution client beside the sidecar.</summary>
internal sealed class LocalClient(JsonRpcClient rpc, Uri url)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly SourceEndpoint _endpoint = new(url, SourceKind.Execution, []);
    private ulong _chainId;

    /// <summary>Returns the client's chain ID; null until the client has reported it.</summary>
    public async Task<ulong?> FindChainIdAsync(CancellationToken cancellationToken)
    {
        if (_chainId != 0) return _chainId;
        (JsonElement result, _) = await CallAsync("eth_chainId", "[]", JsonValueKind.String, cancellationToken);
        if (result.Number() is { } id) _chainId = id;
        return result.Number();
    }

    /// <summary>Reads the block with a tag or a hexadecimal height, without its L1 origin.</summary>
    public async Task<(L2BlockRef Block, CallProblem? Problem)> ReadHeadAsync(string tag, CancellationToken cancellationToken)
    {
        (JsonElement result, CallProblem? problem) =
            await CallAsync("eth_getBlockByNumber", $"[\"{tag}\",false]", JsonValueKind.Object, cancellationToken);
        if (problem is not null) return (default, problem);
        return HexJson.TryReadBlock(result, out L1BlockRef block)
            ? (new L2BlockRef(block.Id, block.ParentHash, block.Timestamp, L1Origin: null, SequenceNumber: 0), null)
            : (default, new CallProblem("the response is not a block"));
    }

    /// <summary>Adds the L1 origin from the block's first transaction. It stays unknown if that is unavailable.</summary>
    public async Task<L2BlockRef> AddOriginAsync(L2BlockRef block, CancellationToken cancellationToken)
    {
        (JsonElement transaction, _) = await CallAsync(
            "eth_getTransactionByBlockHashAndIndex", $"[\"{block.Id.Hash}\",\"0x0\"]", JsonValueKind.Object, cancellationToken);
        if (transaction.Member("input").Text() is not ['0', 'x', .. string hex]) return block;
        byte[] calldata = new byte[hex.Length / 2];
        if (Convert.FromHexString(hex, calldata, out _, out _) != OperationStatus.Done) return block;
        return L1Attributes.TryReadCalldata(calldata, out L1Attributes attributes)
            ? block with { L1Origin = attributes.Origin, SequenceNumber = attributes.SequenceNumber }
            : block;
    }

    private Task<(JsonElement Result, CallProblem? Problem)> CallAsync(
        string method, string parameters, JsonValueKind kind, CancellationToken cancellationToken) => rpc.CallAsync(
        _endpoint, RequestBody.Of(JsonRpcClient.Write(method, parameters)), kind, Timeout, cancellationToken);
}
