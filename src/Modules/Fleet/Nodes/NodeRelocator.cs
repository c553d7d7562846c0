using OpSync.Codec.Primitives;
using OpSync.Grains.Cluster;
using Orleans.Runtime.Placement;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Migrates a node's grain to its assigned silo, or away from a silo that has lost its route to the node.</summary>
internal sealed class NodeRelocator(NodeSession session, INodePlacement placement, IGrainContext context)
{
    private static readonly TimeSpan RebalanceInterval = TimeSpan.FromSeconds(10);

    /// <summary>Backoff of the route checks for a node that no other silo reaches either.</summary>
    private static readonly Backoff RouteBackoff = new(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30));

    private Task _checking = Task.CompletedTask;
    private Instant _rebalanceAt = session.Now + RebalanceInterval;
    private Instant _routeCheckAt;
    private int _routeChecks;

    /// <summary>Keeps the node here for a while, because its previous silo could not reach it.</summary>
    public void DelayReturn() => _rebalanceAt = session.Now + INodePlacement.ReturnDelay;

    public void OnTick()
    {
        if (_checking.IsCompleted) _checking = session.IsUnresponsive ? CheckRouteAsync() : RebalanceAsync();
    }

    private async Task CheckRouteAsync()
    {
        if (session.Now < _routeCheckAt) return;
        _routeCheckAt = session.Now + RouteBackoff.After(_routeChecks);
        _routeChecks++;
        if (await placement.FindSiloWithRouteAsync(session.Name, new Uri(session.Settings.Url)) is { } silo) MigrateTo(silo);
    }

    private async Task RebalanceAsync()
    {
        _routeChecks = 0;
        _routeCheckAt = default;
        if (session.Now < _rebalanceAt) return;
        _rebalanceAt = session.Now + RebalanceInterval;
        SiloAddress? silo = await placement.FindAssignedSiloAsync(session.Name, new Uri(session.Settings.Url));
        if (silo is not null && session.PendingCall is null) MigrateTo(silo);
    }

    private void MigrateTo(SiloAddress silo) =>
        context.Migrate(new Dictionary<string, object> { [IPlacementDirector.PlacementHintKey] = silo });
}
