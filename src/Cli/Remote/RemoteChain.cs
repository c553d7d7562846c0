using System.CommandLine;
using System.Globalization;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Remote;

/// <summary>Selects a chain of a running service.</summary>
internal static class RemoteChain
{
    /// <summary>Creates the chain option, which is optional if the service has only one chain.</summary>
    public static Option<string?> Option(string what) =>
        new("--chain") { Description = $"Name or ID of {what}; optional if the service has only one", HelpName = "CHAIN" };

    /// <summary>Creates the option that limits a fleet-wide command to one chain.</summary>
    public static Option<string?> Filter(string description) => new("--chain") { Description = description, HelpName = "CHAIN" };

    /// <summary>Limits a route to a chain, unless that is null.</summary>
    public static string AddTo(string path, string? chain)
    {
        if (chain is null) return path;
        char separator = path.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        return $"{path}{separator}chain={Uri.EscapeDataString(chain)}";
    }

    /// <summary>Returns the chain's name or ID from --network or the rollup file, or the service's only chain.</summary>
    /// <param name="option">The flag to mention in the error.</param>
    public static async Task<string> FindAsync(
        GatewayClient client, string? network, string? rollup, CancellationToken cancellationToken, string option = "--network")
    {
        if (rollup is not null) return ValueParser.Chain(network, rollup).ChainId.ToString(CultureInfo.InvariantCulture);
        if (network is not null) return network;
        ChainJson[] chains = (await client.BeginAsync<StatusJson>(HttpMethod.Get, "/v1/status", null, cancellationToken)).Chains;
        return chains is [{ } only]
            ? only.ChainId.ToString(CultureInfo.InvariantCulture)
            : throw new UsageException(
                $"Specify the chain with {option}. The service has {string.Join(", ", chains.Select(static c => c.Name))}.");
    }
}
