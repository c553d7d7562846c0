using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Problems;

/// <summary>Probes the cluster with a block read every 2 s and records which component is unavailable.</summary>
/// <remarks>
/// One chain's tables may be damaged or locked, so the database counts as unavailable only if no chain can be read.
/// </remarks>
/// <param name="payloads">The gateway's own connection to the database, which can fail while those of the silos work.</param>
internal sealed class OutageMonitor(
    Outages outages, GatewayChains chains, IGrainFactory grains, TimeProvider time, ILogger<OutageMonitor> log,
    IPayloadReader? payloads = null) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Probe timeout, far above the normal response time. A silo that just died exceeds it once, which is not an outage if
    /// another silo responds to the next probe.
    /// </summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>For each chain, why the last read on the gateway's own connection has failed.</summary>
    private readonly ConcurrentDictionary<ulong, string> _ownFaults = [];

    /// <summary>Index of the chain that the next probe reads first. It advances when that read fails.</summary>
    private int _next;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        Period, time, stop => ProbeAsync().WaitAsync(stop), e => Log.PartFailed(log, nameof(OutageMonitor), e), stoppingToken);

    internal async Task ProbeAsync()
    {
        if (chains.All is not [_, ..] all) return;
        int first = _next % all.Count;
        _next = first + 1;
        bool canRead = await CanReadAnyAsync(all, [first]);
        UnavailableComponent unavailable = canRead ? UnavailableComponent.Nothing : await FindUnavailableAsync(all, first);
        outages.Record(unavailable);

        // A chain's silo may have lost the database although another silo can read the other chains.
        bool hasSiloFailedToRead = !canRead && unavailable != UnavailableComponent.Silos;
        if (hasSiloFailedToRead || outages.SilosWithoutDatabase.Count > 0) await RespondsAsync(FindSilosWithoutDatabaseAsync);
    }

    /// <param name="first">Index of the chain whose read has failed.</param>
    private async Task<UnavailableComponent> FindUnavailableAsync(IReadOnlyList<GatewayChain> all, int first)
    {
        if (!await RespondsAsync(grains.GetReader(all[first].ChainId).Ping)) return UnavailableComponent.Silos;

        // During an outage the chains take turns, so that the reads of many chains do not pile up in the silos.
        if (outages.Current is { What: UnavailableComponent.Database, IsConfirmed: true }) return UnavailableComponent.Database;
        IEnumerable<int> others = Enumerable.Range(0, all.Count).Where(index => index != first);
        return await CanReadAnyAsync(all, others) ? UnavailableComponent.Nothing : UnavailableComponent.Database;
    }

    /// <summary>Reads the chains at the given indexes concurrently. The next probe starts with the first that responds.</summary>
    private async Task<bool> CanReadAnyAsync(IReadOnlyList<GatewayChain> all, IEnumerable<int> indexes)
    {
        await foreach (Task<int?> read in Task.WhenEach(indexes.Select(ReadAsync)))
        {
            if (await read is not { } readable) continue;
            _next = readable;
            return true;
        }

        return false;

        async Task<int?> ReadAsync(int index) => await CanReadAsync(all[index]) ? index : null;
    }

    private async Task<bool> CanReadAsync(GatewayChain chain)
    {
        BlockPageQuery query = new(chain.Spec.Genesis.Number, chain.Spec.Genesis.Number, 1, 1);
        if (!await RespondsAsync(() => grains.GetReader(chain.ChainId).Read(query))) return false;
        if (payloads is null) return true;
        using CancellationTokenSource done = new();
        long readsBefore = outages.CompletedReads;
        Exception? fault = null;
        await RespondsAsync(() => payloads.ReadAsync(chain.ChainId, query, isPooled: false, done.Token), e => fault = e);
        await done.CancelAsync();   // a late probe must not stay in the queue for a connection

        // The probe queues behind the reads of streams, and a long queue that moves is no outage.
        if (fault is null || (fault is TimeoutException && outages.CompletedReads != readsBefore))
        {
            _ownFaults.TryRemove(chain.ChainId, out _);
            return true;
        }

        LogOnce(chain.ChainId, fault.Message);
        return false;
    }

    /// <summary>The silos can read the chain, so nothing else reports why this gateway cannot.</summary>
    private void LogOnce(ulong chainId, string fault)
    {
        if (_ownFaults.GetValueOrDefault(chainId) != fault) Log.StoreUnreadable(log, chainId, fault);
        _ownFaults[chainId] = fault;
    }

    private async Task FindSilosWithoutDatabaseAsync()
    {
        SiloReport[] silos = (await grains.GetHealthMonitor().Evaluate()).Silos ?? [];
        outages.SilosWithoutDatabase = silos.Any(static s => s.State == SiloState.Active)
            ? [.. silos.Where(static s => s.State == SiloState.NoDatabase).Select(static s => s.GatewayAddress).OfType<string>()]
            : [];
    }

    private async Task<bool> RespondsAsync(Func<Task> call, Action<Exception>? onFailure = null)
    {
        OutageFilter.IsProbe = true;
        try
        {
            await call().WaitAsync(ProbeTimeout, time);
            return true;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is InvalidOperationException)
        {
            onFailure?.Invoke(e);
            return false;
        }
    }
}
