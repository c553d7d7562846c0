using Microsoft.Extensions.DependencyInjection;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.Gossip;
using OpSync.Modules.Heads.Polling;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Hosting;
using OpSync.Silo.Peers;

namespace OpSync.Modules.Heads;

/// <summary>Follows each chain's tip: receives gossip, polls the trusted sources, and runs fork choice.</summary>
public static class HeadsModule
{
    public static void AddHeads(this SiloComposition silo)
    {
        IServiceCollection services = silo.Services;
        services.AddSingleton(new TipBufferRegistry(TipBufferRegistry.LimitFor(silo.Settings.MemoryBudget)));
        services.AddSingleton<SignedBlockFetcher>();
        services.AddSingleton<BlockGossip>();
        services.AddSingleton<ISwarmProtocol>(static s => s.GetRequiredService<BlockGossip>());
        services.AddSingleton(silo.Settings.Sources);
        services.AddSingleton<HeadSourcePoller>();
        services.AddSingleton<IHeadSourcePoller>(static s => s.GetRequiredService<HeadSourcePoller>());

        silo.BeforeSwarm.AddHostedService(static s => s.GetRequiredService<HeadSourcePoller>());
        silo.AfterSwarm.AddHostedService<GossipConnections>();
        silo.AfterSwarm.AddHostedService<SignerRefresher>();
    }
}
