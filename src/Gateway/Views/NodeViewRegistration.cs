using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>The wiring behind the node routes, shared by the gateway and the simulation.</summary>
internal static class NodeViewRegistration
{
    public static void AddNodeViews(this IServiceCollection services)
    {
        services.TryAddSingleton<Outages>();
        services.TryAddSingleton<NodeStatusCache>();
        services.TryAddSingleton<NodeHealthChecker>();
        services.TryAddSingleton<ProbeReporter>();
        services.TryAddSingleton<FailOpenTracker>();
        services.TryAddSingleton<GrainReportReader>();
    }
}
