using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Views;

namespace OpSync.Simulation.WholeService;

/// <summary>What a load balancer and an operator last saw of one replica. Each member is null while OpSync is down.</summary>
internal sealed class ReplicaView
{
    /// <summary>The health check with <c>failOpen=true</c>.</summary>
    public NodeHealthJson? FailOpenCheck { get; set; }

    /// <summary>The health check without parameters.</summary>
    public NodeHealthJson? PlainCheck { get; set; }

    /// <summary>The replica's entry in the list of nodes.</summary>
    public NodeReport? Status { get; set; }

    /// <summary>Sends each request once.</summary>
    public static void Refresh(ServiceProcess process, IReadOnlyDictionary<Replica, ReplicaView> views)
    {
        NodeHealthChecker checker = process.Get<NodeHealthChecker>();
        foreach ((Replica replica, ReplicaView view) in views)
        {
            process.Run(async () => view.FailOpenCheck = await checker.CheckAsync(replica.Name, default, failsOpen: true));
            process.Run(async () => view.PlainCheck = await checker.CheckAsync(replica.Name, default, failsOpen: false));
        }

        process.Run(async () =>
        {
            IReadOnlyList<NodeReport> nodes = await process.Get<GrainReportReader>().OfNodesAsync(chainId: null);
            foreach ((Replica replica, ReplicaView view) in views)
                view.Status = nodes.FirstOrDefault(n => n.Name == replica.Name);
        });
    }

    public void Clear()
    {
        FailOpenCheck = null;
        PlainCheck = null;
        Status = null;
    }
}
