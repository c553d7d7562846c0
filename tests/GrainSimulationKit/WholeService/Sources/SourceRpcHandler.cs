using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Rpc.Methods;
using OpSync.Modules.Heads.Polling;
using OpSync.SimulationKit.Derivation;

namespace OpSync.GrainSimulationKit.WholeService.Sources;

/// <summary>Serves a source's JSON-RPC to one instance. Every call completes synchronously.</summary>
internal sealed class SourceRpcHandler(ServiceWorld world, Instance instance, TrustedSource source) : HttpMessageHandler
{
    private static readonly byte[] MethodNotFound = Error(-32601, "Method not found");

    private readonly SourceResponses _responses = new(source.Chain.Rollup);
    private readonly byte[] _rollupConfig = Result(RollupConfig.Write(source.Chain.Blocks.Spec));

    private bool IsKona => source.Plan.Program == SourceProgram.KonaNode;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        TrustedHeads? gateway = world.Upstream?.At(world.Now);
        bool isReachable = world.Upstream is null ? instance.Reaches(source) : gateway is not null;
        if (!isReachable && world.Plan.Sabotage != Sabotage.G9)
        {
            throw new HttpRequestException(
                HttpRequestError.ConnectionError, "connection refused", new SocketException((int)SocketError.ConnectionRefused));
        }

        using JsonDocument call = JsonDocument.Parse(await request.Content!.ReadAsByteArrayAsync(cancellationToken));
        byte[] body = gateway is null ? Respond(call.RootElement) : RespondAsGateway(call.RootElement, gateway);
        return new HttpResponseMessage(HttpStatusCode.OK) { Content = new ByteArrayContent(body) };
    }

    private static byte[] Result(ReadOnlySpan<byte> json) => [.. """{"jsonrpc":"2.0","id":1,"result":"""u8, .. json, (byte)'}'];

    private static byte[] Result(JsonDocument result)
    {
        using (result) return Result(JsonMarshal.GetRawUtf8Value(result.RootElement));
    }

    private static byte[] Error(int code, string message) =>
        Encoding.UTF8.GetBytes($$$"""{"jsonrpc":"2.0","id":1,"error":{"code":{{{code}}},"message":"{{{message}}}"}}""");

    private byte[] Respond(JsonElement call) => call.GetProperty("method").GetString() switch
    {
        "optimism_syncStatus" => Result(_responses.SyncStatus(source.Node, source.Node.FinalizedL1)),
        "optimism_safeHeadAtL1Block" when !IsKona => FindSafeHead(call.GetProperty("params")[0].GetString()!),
        "optimism_rollupConfig" => _rollupConfig,
        "optimism_version" => Result(IsKona ? "\"1.0.0\""u8 : "\"v1.19.0\""u8),

        // OpSync reads only whether this call succeeds.
        TrustedSourceClient.SupernodeMethod when source.Node.IsSupernode => Result("{}"u8),
        _ => MethodNotFound,
    };

    private byte[] RespondAsGateway(JsonElement call, TrustedHeads heads) => call.GetProperty("method").GetString() switch
    {
        "optimism_syncStatus" => heads.StatusJson is { } json ? Result(json) : Error(-32000, "the sync status is unavailable"),
        "optimism_rollupConfig" => _rollupConfig,
        "optimism_version" => Result(Encoding.UTF8.GetBytes($"\"{EthMethods.Version}\"")),
        _ => MethodNotFound,
    };

    private byte[] FindSafeHead(string l1Height)
    {
        if (source.Node.FindSafeHead(Convert.ToInt32(l1Height, 16)) is { } entry)
            return Result(_responses.SafeHead(entry.L1, entry.Block));

        if (source.Node.HasSafeHeadDatabase) return Error(-32000, "not found");
        return Error(-32000, $"failed to get safe head at l1 block {l1Height}: safe head database not enabled");
    }
}
