using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Gateway.Rpc;
using OpSync.Silo.Http;

namespace OpSync.Cli.Sidecar;

/// <summary>Serves the status methods and <c>/healthz</c> of op-node's RPC port.</summary>
internal sealed class OpNodeRpc(OpNodeView view)
{
    private const int BatchMax = 32;

    public async Task HandleAsync(HttpContext context)
    {
        context.Response.ContentType = "application/json";
        await using Utf8JsonWriter writer = new(context.Response.Body);
        if (context.Request.Path == "/healthz")
        {
            writer.WriteStartObject();
            writer.WriteString("version", OpNodeView.Version);
            writer.WriteEndObject();
        }
        else if (HttpMethods.IsPost(context.Request.Method))
        {
            await RespondAsync(context, writer);
        }
        else if (context.Request.Path != "/")
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
        }
    }

    private async Task RespondAsync(HttpContext context, Utf8JsonWriter writer)
    {
        try
        {
            using UntrustedJsonDocument request = await UntrustedJsonDocument.ReadAsync(
                context.Request.Body, SidecarHost.RequestBytesMax, null, context.RequestAborted);
            if (request.Root.ValueKind == JsonValueKind.Array) WriteBatch(writer, request.Root);
            else if (!IsNotification(request.Root)) WriteCall(writer, request.Root);
        }
        catch (JsonException)
        {
            WriteError(writer, id: default, RpcError.Parse("the body is not valid JSON"));
        }
    }

    private void WriteBatch(Utf8JsonWriter writer, JsonElement batch)
    {
        if (batch.GetArrayLength() is 0 or > BatchMax)
        {
            WriteError(writer, id: default, RpcError.InvalidRequest($"a batch must have 1 to {BatchMax} calls"));
            return;
        }

        if (batch.Items().All(IsNotification)) return;
        writer.WriteStartArray();
        foreach (JsonElement call in batch.Items().Where(static c => !IsNotification(c))) WriteCall(writer, call);
        writer.WriteEndArray();
    }

    private static bool IsNotification(JsonElement call) =>
        call.Member("method").Text() is not null && !call.TryGetProperty("id", out _);

    private void WriteCall(Utf8JsonWriter writer, JsonElement call)
    {
        JsonElement id = call.Member("id");
        switch (call.Member("method").Text())
        {
            case "optimism_syncStatus" when view.GetStatus() is var status && SyncStatus.IsKnown(status.UnsafeL2):
                Write(writer, id, "result", w => status.Write(w, isSidecar: true));
                break;
            case "optimism_syncStatus":
                WriteError(writer, id, RpcError.TryAgain("the OpSync sidecar cannot read the heads of its execution client"));
                break;
            case "optimism_version":
                Write(writer, id, "result", static w => w.WriteStringValue(OpNodeView.Version));
                break;
            case "optimism_rollupConfig":
                WriteGatewayResult(writer, id, view.RollupConfig);
                break;
            case "opp2p_peerStats":
                WriteGatewayResult(writer, id, view.PeerStats);
                break;
            case { } other:
                WriteError(writer, id, RpcError.UnknownMethod(other));
                break;
            default:
                WriteError(writer, id, RpcError.InvalidRequest("the method is missing"));
                break;
        }
    }

    private static void WriteGatewayResult(Utf8JsonWriter writer, JsonElement id, JsonElement? result)
    {
        if (result is { } known) Write(writer, id, "result", known.WriteTo);
        else WriteError(writer, id, RpcError.TryAgain("the OpSync sidecar has no response from a gateway"));
    }

    private static void WriteError(Utf8JsonWriter writer, JsonElement id, RpcError error) => Write(writer, id, "error", w =>
    {
        w.WriteStartObject();
        w.WriteNumber("code", error.Code);
        w.WriteString("message", error.Message);
        w.WriteEndObject();
    });

    private static void Write(Utf8JsonWriter writer, JsonElement id, string member, Action<Utf8JsonWriter> writeValue)
    {
        writer.WriteStartObject();
        writer.WriteString("jsonrpc", "2.0");
        writer.WritePropertyName("id");
        if (id.ValueKind is JsonValueKind.Number or JsonValueKind.String) id.WriteTo(writer);
        else writer.WriteNullValue();
        writer.WritePropertyName(member);
        writeValue(writer);
        writer.WriteEndObject();
    }
}
