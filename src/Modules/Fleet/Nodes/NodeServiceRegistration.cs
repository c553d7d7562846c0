using Microsoft.Extensions.DependencyInjection;
using OpSync.Modules.Fleet.Pair;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>The wiring of the node grains, shared by the silo and the simulation.</summary>
internal static class NodeServiceRegistration
{
    /// <summary>Registers the services of the node grains. The host supplies the clock and the links to other programs.</summary>
    public static void AddNodeServices(this IServiceCollection services)
    {
        services.AddSingleton<SyncTargetWatcher>();
        services.AddSingleton<OpNodeDirectory>();
        services.AddSingleton<NodeServices>();
        services.AddSingleton(static s => s.GetRequiredService<NodeServices>().PairView);
        services.AddSingleton(static s => s.GetRequiredService<NodeServices>().Heartbeats);
        services.AddSingleton<PairHeartbeatSender>();
    }
}
