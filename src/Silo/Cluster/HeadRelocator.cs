using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Grains;
using OpSync.Silo.Chains;
using Orleans.Runtime.Placement;

namespace OpSync.Silo.Cluster;

/// <summary>Migrates a chain's head grain if this silo reaches none of its trusted sources, and another silo does.</summary>
internal sealed class HeadRelocator(
    ChainRegistry chains, ClusterMonitor cluster, LocalActivations activations, NodePlacement placement, IGrainFactory grains,
    ILogger<HeadRelocator> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => cluster.RunWithOtherSilosAsync(
        Period, stop => Task.WhenAll(chains.Chains.Select(CheckAsync)).WaitAsync(stop),
        e => SharedLog.DeliveryFailed(log, nameof(IHeadGrain), 1, e), stoppingToken);

    private async Task CheckAsync(ServedChain chain)
    {
        // Without the database, safe and finalized heads wait on every silo.
        Uri[] sources = [.. chain.Options.Following.Sources.Select(static s => s.Url)];
        if (sources.Length == 0 || !cluster.Current.Others.Any(static s => s.IsHealthy)) return;

        ulong chainId = chain.Spec.ChainId;
        IHeadGrain heads = grains.GetHeads(chainId);
        if (activations.Find(heads) is not { } local) return;
        if (await heads.GetReport().ConfigureAwait(false) is not { Source.Problem: not null }) return;
        if (await placement.FindSiloWithAnyRouteAsync($"{chainId}", sources).ConfigureAwait(false) is not { } silo) return;

        Log.ForkChoiceRerouted(log, chainId, silo.Name);
        local.Migrate(new Dictionary<string, object> { [IPlacementDirector.PlacementHintKey] = silo.Address });
    }
}
