using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Cli.Diagnostics;

/// <summary>Rates whether a missed block can be backfilled, alike for a configuration file and for a running service.</summary>
internal static class BackfillRule
{
    private const string AddEndpoint =
        "Add the JSON-RPC URL of the trusted source's execution client, usually port 8545, to chains[].endpoints.";

    public static string AboutOf(string chain) => $"backfill of {chain}";

    /// <summary>True for a client that has neither an op-node nor execution-layer sync to fill a gap.</summary>
    public static bool DependsOnOpSync(string? driver, NodeSyncMode mode) =>
        driver == NodeSetup.SoleDriver && mode == NodeSyncMode.ConsensusLayer;

    /// <summary>Returns the result for a chain with a data source that receives its blocks without OpSync.</summary>
    public static CheckResult Supplied(string chain, string text) =>
        new(AboutOf(chain), null, text) { Subjects = [AboutOf(chain)] };

    /// <summary>Returns the result for a chain without one. It fails only if a missed block is certain to stall a node.</summary>
    /// <param name="dependents">Names of the clients for which <see cref="DependsOnOpSync"/> holds.</param>
    /// <param name="mayBeSupplied">True if some data source is not ruled out.</param>
    public static CheckResult Unsupplied(string chain, string text, IEnumerable<string> dependents, bool mayBeSupplied)
    {
        CheckResult notice = new(AboutOf(chain), Severity.Notice, text, AddEndpoint) { Subjects = [AboutOf(chain)] };
        if (mayBeSupplied || Incidents.FormatNames(dependents) is not { } names) return notice;
        return notice with { Level = Severity.Warning, Text = $"{text} OpSync is the only driver of {names}." };
    }
}
