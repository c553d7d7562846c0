using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Receipts;
using OpSync.Grains;
using OpSync.Grains.Cluster;
using OpSync.Silo.Chains;
using Orleans.Runtime.Placement;

namespace OpSync.Silo.Cluster;

/// <summary>Migrates the grains that work on every block of a followed chain to the chain's assigned silo.</summary>
/// <remarks>
/// Chains are assigned by rendezvous hashing, as nodes are. A grain only moves to a silo with a higher weight, so it cannot go
/// back and forth unless <see cref="HeadRelocator"/> moves it away, which the return delay covers.
/// </remarks>
internal sealed class ChainRebalancer(
    ChainRegistry chains, ClusterMonitor cluster, LocalActivations activations, NodePlacement placement, IGrainFactory grains,
    [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time, ILogger<ChainRebalancer> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private readonly ConditionalWeakTable<IGrainContext, Arrival> _arrivals = [];
    private readonly Dictionary<ulong, Task> _moves = [];

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Loop.RunPeriodicAsync(Period, time, StartMoves, LogFailure, stoppingToken);

    /// <summary>Does not wait for the moves, so that one chain's unresponsive grain or source delays no other chain.</summary>
    private Task StartMoves(CancellationToken stop)
    {
        foreach (ServedChain chain in chains.Chains.Where(static c => c.Options.Following.IsOn))
        {
            ulong chainId = chain.Spec.ChainId;
            if (_moves.GetValueOrDefault(chainId) is not { IsCompleted: false }) _moves[chainId] = MoveAsync(chain, stop);
        }

        return Task.CompletedTask;
    }

    private async Task MoveAsync(ServedChain chain, CancellationToken stop)
    {
        try
        {
            ulong chainId = chain.Spec.ChainId;
            SiloObservation? assigned = placement.FindAssignedSilo(chainId);
            IGrainContext? heads = activations.Find(grains.GetHeads(chainId));
            bool mayMoveHeads = heads is not null && !IsReturnDelayed(heads, assigned);
            if (assigned is null || cluster.Current.HasMissedStoreProbe) return;

            IGrainContext?[] candidates =
            [
                mayMoveHeads && await ReachesSourceAsync(chain, assigned).ConfigureAwait(false) ? heads : null,
                await FindIdleChainGrainAsync(chainId).ConfigureAwait(false),
                activations.Find(grains.GetReceiptPrefetch(chainId)),
            ];
            IGrainContext[] moving = [.. candidates.OfType<IGrainContext>()];

            // In an outage that has just begun, a moved grain could not write its state.
            if (moving.Length == 0 || !await cluster.ProbeStoreAsync(stop).ConfigureAwait(false)) return;
            foreach (IGrainContext grain in moving)
            {
                grain.Migrate(
                    new Dictionary<string, object> { [IPlacementDirector.PlacementHintKey] = assigned.Address },
                    CancellationToken.None);
            }
        }
        catch (Exception e)
        {
            if (!stop.IsCancellationRequested) LogFailure(e);
        }
    }

    /// <summary>A head grain that arrived although its assigned silo was ready may have left it for lack of a route.</summary>
    private bool IsReturnDelayed(IGrainContext heads, SiloObservation? assigned)
    {
        Arrival arrival = _arrivals.GetValue(heads, _ => new Arrival(assigned?.Address, time.GetTimestamp()));
        return Equals(arrival.Assigned, assigned?.Address) && time.GetElapsedTime(arrival.At) < INodePlacement.ReturnDelay;
    }

    /// <summary>True if a silo reaches one of the chain's trusted sources, or the chain has none.</summary>
    private async Task<bool> ReachesSourceAsync(ServedChain chain, SiloObservation silo)
    {
        Uri[] sources = [.. chain.Options.Following.Sources.Select(static s => s.Url)];
        if (sources.Length > 0) return await placement.CanReachAnyAsync(silo, sources).ConfigureAwait(false);

        // Only the grain knows the URLs of sources that a gateway supplies, so their routes cannot be checked.
        return await grains.GetHeads(chain.Spec.ChainId).GetReport().ConfigureAwait(false) is { Source: null };
    }

    /// <summary>A chain grain stays while it has open ranges, which would wait until it has learned its peers again.</summary>
    private async Task<IGrainContext?> FindIdleChainGrainAsync(ulong chainId)
    {
        IChainGrain chain = grains.GetChain(chainId);
        if (activations.Find(chain) is not { } activation) return null;
        return (await chain.GetReport().ConfigureAwait(false)).OpenRangeIds.Any() ? null : activation;
    }

    private void LogFailure(Exception e) => SharedLog.DeliveryFailed(log, nameof(ChainRebalancer), 1, e);

    /// <param name="Assigned">The chain's assigned silo at that time, if that was another one.</param>
    private sealed record Arrival(SiloAddress? Assigned, long At);
}
