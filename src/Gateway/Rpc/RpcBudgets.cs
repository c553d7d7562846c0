using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>Memory for requests that come in and for answers that go out, over HTTP and WebSockets together; and places for
/// the latter.</summary>
internal sealed class RpcBudgets
{
    public RpcBudgets(GatewaySettings settings, CallerMetrics metrics)
    {
        RpcLimits limits = settings.RpcLimits;
        Bodies = new CallerBudget(limits.BodiesBytesMax, limits.CallerBodiesBytesMax);
        Responses = new CallerBudget(() => (settings.RpcLimits.AnswersBytesMax, limits.CallerAnswersBytesMax));
        Sockets = new StreamSlots(
            "WebSockets", nameof(RpcLimits.SocketsMax), limits.SocketsMax, limits.CallerSocketsMax, metrics);
        metrics.Watch(nameof(RpcLimits.BodiesBytesMax), () => Bodies.Used, () => limits.BodiesBytesMax);
        metrics.Watch(nameof(RpcLimits.AnswersBytesMax), () => Responses.Used, () => settings.RpcLimits.AnswersBytesMax);
        metrics.Watch(nameof(RpcLimits.SocketsMax), () => Sockets.Used, () => limits.SocketsMax);
    }

    public CallerBudget Bodies { get; }

    public CallerBudget Responses { get; }

    public StreamSlots Sockets { get; }
}
