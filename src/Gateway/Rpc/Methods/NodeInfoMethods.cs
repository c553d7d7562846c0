using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>
/// Methods that need no chain data, which clients call when they connect (execution-apis; geth's "net", "web3" and "rpc"
/// namespaces).
/// </summary>
internal static class NodeInfoMethods
{
    /// <summary>The namespaces listed by <c>rpc_modules</c>: those that any caller may use.</summary>
    private static readonly string[] Modules = ["eth", "net", "opp2p", "optimism", "rpc", "web3"];

    /// <summary>Handles a call. Returns false if this class does not handle the method.</summary>
    public static bool TryHandle(RpcCall call)
    {
        switch (call.Method)
        {
            case "eth_chainId":
                call.Result.WriteQuantityValue(call.Chain.ChainId);
                return true;
            case "eth_accounts":
                call.Result.WriteStartArray();
                call.Result.WriteEndArray();
                return true;
            case "net_version":
                call.Result.WriteStringValue(call.Chain.ChainId.ToString(CultureInfo.InvariantCulture));
                return true;
            case "net_listening":
                call.Result.WriteBooleanValue(true);
                return true;
            case "web3_clientVersion":
                call.Result.WriteStringValue(EthMethods.Version);
                return true;
            case "web3_sha3":
                WriteHash(call);
                return true;
            case "rpc_modules":
                call.Result.WriteStartObject();
                foreach (string module in Modules) call.Result.WriteString(module, "1.0"u8);
                call.Result.WriteEndObject();
                return true;
            default:
                return false;
        }
    }

    private static void WriteHash(RpcCall call)
    {
        if (call[0].ValueKind != JsonValueKind.String || !Hex.TryDecode(call[0].GetString(), out byte[]? data))
            throw RpcException.InvalidParameters("parameter 0 must be data in hex (0x...)");
        call.Result.WriteDataValue(Keccak256.Hash(data).Bytes);
    }
}
