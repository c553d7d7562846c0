using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Problems;

/// <summary>Probes the cluster with a block read every 2 s and records which component is unavailable.</summary>
internal sealed class OutageMonitor(
    Outages outages, GatewayChains chains, IGrainFactory grains, TimeProvider time, ILogger<OutageMonitor> log)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Probe timeout, far above the normal response time. A silo that just died exceeds it once, which is not an outage if
    /// another silo responds to the next probe.
    /// </summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        Period, time, stop => ProbeAsync().WaitAsync(stop), e => Log.PartFailed(log, nameof(OutageMonitor), e), stoppingToken);

    private async Task ProbeAsync()
    {
        if (chains.All is not [{ } chain, ..]) return;
        IBlockReaderGrain reader = grains.GetReader(chain.ChainId);
        BlockPageQuery query = new(chain.Spec.Genesis.Number, chain.Spec.Genesis.Number, 1, 1, TimeSpan.Zero);
        if (await RespondsAsync(() => reader.Read(query))) outages.Record(UnavailableComponent.Nothing);
        else if (await RespondsAsync(reader.Ping)) outages.Record(UnavailableComponent.Database);
        else outages.Record(UnavailableComponent.Silos);
        if (outages is { Current.What: UnavailableComponent.Database } or { SilosWithoutDatabase.Count: > 0 })
        {
            await RespondsAsync(FindSilosWithoutDatabaseAsync);
        }
    }

    private async Task FindSilosWithoutDatabaseAsync()
    {
        SiloReport[] silos = (await grains.GetHealthMonitor().Evaluate()).Silos ?? [];
        outages.SilosWithoutDatabase = silos.Any(static s => s.State == SiloState.Active)
            ? [.. silos.Where(static s => s.State == SiloState.NoDatabase).Select(static s => s.GatewayAddress).OfType<string>()]
            : [];
    }

    private async Task<bool> RespondsAsync(Func<Task> call)
    {
        OutageFilter.IsProbe = true;
        try
        {
            await call().WaitAsync(ProbeTimeout, time);
            return true;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is InvalidOperationException)
        {
            return false;
        }
    }
}
