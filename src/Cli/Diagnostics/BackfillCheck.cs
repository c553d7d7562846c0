using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks that some data source has the blocks that OpSync misses, for example during a restart.</summary>
/// <remarks>
/// <see cref="BlockSourceChecks"/> lists the data sources of a configuration file, and <see cref="ServiceDataSources"/> those
/// of a running service. Neither rates them.
/// </remarks>
internal static class BackfillCheck
{
    private const string AddEndpoint =
        "Add the JSON-RPC URL of the trusted source's execution client, usually port 8545, to chains[].endpoints.";

    public static string AboutOf(string chain) => $"backfill of {chain}";

    /// <summary>Fails only if a missed block is certain to stall a node.</summary>
    /// <param name="clients">The chain's execution clients.</param>
    public static CheckResult Evaluate(string chain, IReadOnlyList<DataSource> sources, IReadOnlyList<FleetClient> clients)
    {
        CheckResult check = new(AboutOf(chain), null, "") { Subjects = [AboutOf(chain)] };
        DataSource[] outside = [.. sources.Where(static s => s is { Serves: true, IsDriven: false })];
        if (Array.Find(outside, s => !clients.Any(s.MayBe)) is { } independent) return check with { Text = independent.Text };
        if (outside is [var endpoint, ..])
        {
            string name = clients.First(endpoint.MayBe).Name;
            return check with
            {
                Level = Severity.Notice,
                Text = $"{endpoint.Text} But it is on the host of node {name}, so it may be that client, which has no block "
                    + "that OpSync missed.",
                Advice = $"Make sure that nodes[].rpc of {name} is set, so that doctor can tell whether they are one client.",
            };
        }

        string text = sources.FirstOrDefault(static s => s.Serves == true) is { } fleet
            ? $"{fleet.Text} But while OpSync drives every client, none of them has a block that OpSync missed, for example "
                + "during a restart."
            : "No data source serves old blocks, so nodes can stall at the first block that OpSync misses.";
        text += string.Concat(sources.Where(static s => s.Serves != true && s.Text.Length > 0).Select(static s => $" {s.Text}"));
        string advice = sources.Select(static s => s.Advice).FirstOrDefault(static a => a is not null) ?? AddEndpoint;
        check = check with { Level = Severity.Notice, Text = text, Advice = advice };

        bool mayBeSupplied = sources.Any(static s => s.Serves != false && s.Client is not { DependsOnOpSync: true });
        string? dependents = Incidents.FormatNames(clients.Where(static c => c.DependsOnOpSync).Select(static c => c.Name));
        if (mayBeSupplied || dependents is null) return check;
        return check with { Level = Severity.Warning, Text = $"{text} OpSync is the only driver of {dependents}." };
    }
}

/// <summary>A peer, RPC endpoint or client from which OpSync may fetch blocks.</summary>
/// <param name="Serves">Null if that is unknown, or if it may serve again.</param>
/// <param name="Text">A sentence about its status; may be empty if it does not serve.</param>
/// <param name="Client">The fleet's client that responds at its address, or null.</param>
internal sealed record DataSource(bool? Serves, string Text, FleetClient? Client = null)
{
    /// <summary>The host of an RPC endpoint; otherwise null.</summary>
    public string? Host { get; init; }

    /// <summary>The suggested action for an RPC endpoint whose requests fail; otherwise null.</summary>
    public string? Advice { get; init; }

    /// <summary>True for a client that may receive its blocks only from OpSync.</summary>
    public bool IsDriven => Client is { IsDriven: true };

    /// <summary>True if this may be the RPC port of a client that depends on OpSync. One host can also run two clients.</summary>
    public bool MayBe(FleetClient client) =>
        Client is null && Host is not null && client.DependsOnOpSync && Host == client.HostWithoutRpc;
}

/// <summary>An execution client of the fleet.</summary>
/// <param name="HostWithoutRpc">The host of its Engine API if it has no <c>rpc</c> URL; otherwise null.</param>
internal sealed record FleetClient(string Name, string? Driver, NodeSyncMode SyncMode, string? HostWithoutRpc)
{
    public bool IsDriven => !NodeSetup.IsReadOnlyDriver(Driver);

    /// <summary>True if it has neither an op-node nor execution-layer sync to fill a gap.</summary>
    public bool DependsOnOpSync => Driver == NodeSetup.SoleDriver && SyncMode == NodeSyncMode.ConsensusLayer;
}
