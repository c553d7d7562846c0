using Microsoft.Extensions.Options;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// Memory budgets for requests and responses, shared by HTTP and WebSockets, and the WebSocket connection slots.
/// </summary>
internal sealed class RpcBudgets
{
    public RpcBudgets(IOptionsMonitor<GatewaySettings> settings, CallerMetrics metrics)
    {
        RpcLimits limits = settings.CurrentValue.RpcLimits;
        Bodies = new CallerBudget(limits.BodiesBytesMax, limits.CallerBodiesBytesMax);
        Responses = new CallerBudget(() => (settings.CurrentValue.RpcLimits.AnswersBytesMax, limits.CallerAnswersBytesMax));
        Sockets = new StreamSlots(
            "WebSockets", nameof(RpcLimits.SocketsMax), limits.SocketsMax, limits.CallerSocketsMax, metrics);
        metrics.Watch(nameof(RpcLimits.BodiesBytesMax), () => Bodies.Used, () => limits.BodiesBytesMax);
        metrics.Watch(
            nameof(RpcLimits.AnswersBytesMax), () => Responses.Used, () => settings.CurrentValue.RpcLimits.AnswersBytesMax);
        metrics.Watch(nameof(RpcLimits.SocketsMax), () => Sockets.Used, () => limits.SocketsMax);
    }

    public CallerBudget Bodies { get; }

    public CallerBudget Responses { get; }

    public StreamSlots Sockets { get; }
}
