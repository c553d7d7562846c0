using Microsoft.Extensions.Logging;
using OpSync.Contracts.Nodes;
using OpSync.Gateway;
using OpSync.Hosting.Configuration;
using OpSync.Silo.Hosting;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Returns an instance's configuration as the parser would, with the operator's current edits.</summary>
internal sealed class ConfigFiles(ServiceWorld world, Instance instance)
{
    /// <summary>The name and the host of the entry for discovered replicas.</summary>
    public const string GroupName = "pods";

    /// <summary>Suffix of a replica's host name in the second network.</summary>
    public const string OtherNetwork = ".b";

    /// <summary>Suffix of a second host name that resolves to the same address.</summary>
    public const string Alias = ".alias";

    /// <summary>Seconds within which a changed file applies.</summary>
    public const int ReloadSeconds = 5;

    /// <summary>Changes with each edit.</summary>
    public int Version => world.Plan.Events.Where(static e => e.IsEdit)
        .Sum(e => (e.At <= world.Now ? 1 : 0) + (e.End <= world.Now ? 1 : 0));

    public static string UrlOf(string host, int port) => $"http://{host}:{port}/";

    public static byte[] SecretOf(byte version) => [.. Enumerable.Repeat(version, 32)];

    public ServiceConfig Read()
    {
        Dictionary<string, NodeSetup> nodes = ReadNodes();
        NodeGroup[] groups =
        [
            .. world.Replicas.Where(static r => r.Plan.Origin == ReplicaOrigin.Dns).Take(1)
                .Select(pod => new NodeGroup(GroupName, SetupOf(pod, GroupName)) { HasPodNames = world.Plan.HasPodNames }),
        ];
        return new ServiceConfig
        {
            Role = Role.Up,
            DataDir = "",
            Postgres = null,
            Chains = [.. world.Chains.Select(ChainOf)],
            FailedChains =
            [
                .. world.Chains.Where(chain => world.Has(ServiceEventKind.BrokenRollup, chain))
                    .Select(static chain => new ChainFailure($"chain-{chain.Id}", "The rollup file is truncated.", chain.Id)),
            ],
            Nodes = nodes,
            NodeGroups = groups,
            Silo = new SiloSettings
            {
                Chains = [],
                Identity = null!,   // only the swarm uses it
                IsObserving = instance.Has(ServiceEventKind.ObserveService),
                ObservedNodes = [.. nodes.Where(static n => n.Value.Driver == NodeSetup.Observe).Select(static n => n.Key)],
                ObservedGroups = [.. groups.Where(static g => g.HasObservedNodes)],
            },
            KeyFile = "",
            HasKeyDir = false,
            LogLevel = LogLevel.None,
            JsonLogs = false,
            Gateway = null,
            ClusterTls = null,
            HealthListen = null,
            OtlpEndpoint = null,
        };
    }

    private ChainConfig ChainOf(TrueChain chain) =>
        new($"chain-{chain.Id}", chain.Blocks.Spec, "", [], [], new GatewayChain($"chain-{chain.Id}", chain.Blocks.Spec))
        {
            Following = instance.Host.Plan.Following!,
            Endpoints = [],
        };

    private Dictionary<string, NodeSetup> ReadNodes()
    {
        string network = world.Plan.HasTwoNetworks && instance.Index == 1 ? OtherNetwork : "";
        Dictionary<string, NodeSetup> nodes = world.Replicas
            .Where(static r => r.Plan.Origin == ReplicaOrigin.File && !r.Has(ServiceEventKind.RemoveNode))
            .ToDictionary(static r => r.Name, r => SetupOf(r, r.Name + network));
        foreach (DrivenOpNode node in world.OpNodes)
        {
            string url = UrlOf(node.Name, Replica.OpNodePort);
            nodes[node.Name] = new NodeSetup { ChainId = node.Chain.Id, Kind = NodeKind.OpNode, Url = url, IsConfigured = true };
        }

        if (!world.Plan.ListsSource) return nodes;

        Replica source = world.SourceClient;
        NodeSetup client = SetupOf(source, source.Name) with { TakesNoTraffic = true };
        nodes[source.Name] = client;
        nodes["source"] = client with { Kind = NodeKind.OpNode, Url = UrlOf(source.Name, Replica.OpNodePort), Rpc = null };
        return nodes;
    }

    private NodeSetup SetupOf(Replica replica, string host)
    {
        ReplicaPlan plan = replica.Plan;
        bool isObserved = instance.Has(ServiceEventKind.ObserveService) || replica.Has(ServiceEventKind.ObserveNode);
        string? driver = isObserved ? NodeSetup.Observe : plan.Driver;
        if (world.Plan.Sabotage == Sabotage.G7 && driver == NodeSetup.Observe && !plan.HasOnlyRpc) driver = null;
        return new NodeSetup
        {
            ChainId = replica.Chain.Id,
            Kind = NodeKind.Engine,
            Url = UrlOf(host, plan.HasOnlyRpc ? Replica.RpcPort : Replica.EnginePort),
            JwtSecret = plan.HasOnlyRpc ? null : SecretOf(replica.SecretInFile),
            Rpc = plan.HasRpc ? UrlOf(host, Replica.RpcPort) : null,
            SyncMode = plan.SyncMode,
            Head = plan.Head,
            TakesNoTraffic = plan.Head is not null,
            SkipsStartCheck = plan.SkipsStartCheck,
            IsConfigured = true,
        }.WithDriver(driver);
    }
}
