using OpSync.Gateway;
using OpSync.Gateway.Rpc;
using OpSync.TestKit;

namespace OpSync.SiloKit;

/// <summary>Lifts the gateway's timeouts that a test left at their defaults, because a busy machine can exceed them.</summary>
internal static class PatientLimits
{
    public static GatewayLimits Of(GatewayLimits limits)
    {
        GatewayLimits defaults = new();
        return limits with
        {
            BodyTimeout = Lift(limits.BodyTimeout, defaults.BodyTimeout),
            HeaderTimeout = Lift(limits.HeaderTimeout, defaults.HeaderTimeout),
            RequestTimeout = Lift(limits.RequestTimeout, defaults.RequestTimeout),
        };
    }

    public static RpcLimits Of(RpcLimits limits)
    {
        RpcLimits defaults = new();
        return limits with
        {
            BatchWaitMax = Lift(limits.BatchWaitMax, defaults.BatchWaitMax),
            BodyTimeout = Lift(limits.BodyTimeout, defaults.BodyTimeout),
            ConnectTimeout = Lift(limits.ConnectTimeout, defaults.ConnectTimeout),
            PostTimeout = Lift(limits.PostTimeout, defaults.PostTimeout),
            QueueTimeout = Lift(limits.QueueTimeout, defaults.QueueTimeout),
            SocketPingPeriod = Lift(limits.SocketPingPeriod, defaults.SocketPingPeriod),
        };
    }

    private static TimeSpan Lift(TimeSpan timeout, TimeSpan defaultValue) => timeout == defaultValue ? TestTime.Max : timeout;
}
