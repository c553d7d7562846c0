using OpSync.Cli.Config;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Init;

/// <summary>Completes the probe result of another OpSync's gateway, which at first responds like an op-node.</summary>
internal static class GatewayInspector
{
    /// <summary>Maximum number of silos that become peers. Each one relays every block.</summary>
    private const int SilosMax = 8;

    private const double TimeoutSeconds = 5;

    private const string ExpectedUrl = "A gateway's URL ends in /rpc/CHAIN/TOKEN, with a token that has only the scope read.";

    /// <summary>Returns the node as a gateway, which takes no blocks from us, with its silos as peers.</summary>
    public static async Task<ProbedNode> InspectAsync(ProbedNode node, CancellationToken cancellationToken)
    {
        ProbedNode gateway = node with
        {
            IsGateway = true,
            Software = $"OpSync {node.Version[NodeProber.OpSyncPrefix.Length..]}",
            AcceptsPayloads = false,
            Peer = null,
            UnreachablePeer = null,
            ConnectedPeers = [],
        };
        SiloPeerJson[] silos;
        try
        {
            using GatewayClient client = new(GatewayUrl.ApiOf(node.Url), GatewayUrl.TokenOf(node.Url), TimeoutSeconds);
            silos = (await client.GetAsync<PageJson<SiloPeerJson>>($"/v1/silos?limit={SilosMax}", cancellationToken)).Items;
        }
        catch (Exception e) when (e is RemoteException or HttpRequestException or DeadlineException)
        {
            return gateway with { SiloProblem = $"Failed to list the gateway's silos: {e.Message.TrimEnd('.')}." };
        }

        silos = [.. silos.Take(SilosMax).OrderBy(static s => s.Name, StringComparer.Ordinal)];
        string?[] peers = await Task.WhenAll(silos.Select(s => FindPeerAsync(s, node.Url, cancellationToken)));
        string? missing = Incidents.FormatNames(
            silos.Where((_, i) => peers[i] is null).Select(static s => Terminal.Clean(s.Name.Length > 0 ? s.Name : s.PeerId)));
        return gateway with
        {
            SiloPeers = [.. peers.OfType<string>()],
            SiloProblem = missing is null ? null : $"No stable P2P address of these silos is reachable from here: {missing}.",
        };
    }

    /// <summary>Explains the failed probe of a gateway's URL. A rejected token would otherwise suggest an Engine API.</summary>
    public static ProbedNode ExplainFailure(ProbedNode node) => node switch
    {
        _ when !GatewayUrl.IsRoute(node.Url) => node,
        { RequiresSecret: true } => new ProbedNode(node.Url, ProbedNodeKind.None)
        {
            Fault = $"The server rejected the request as unauthorized. {ExpectedUrl} For an Engine API, use --jwt-secret FILE.",
        },
        { Kind: ProbedNodeKind.None, Fault: { } fault } => node with { Fault = $"{fault} {ExpectedUrl}" },
        _ => node,
    };

    private static async Task<string?> FindPeerAsync(SiloPeerJson silo, Uri gateway, CancellationToken cancellationToken)
    {
        foreach (string address in SiloAddresses.ListStable(silo, gateway))
        {
            if (await PeerReachability.TryAsync(address, cancellationToken) is null) return address;
        }

        return null;
    }
}
