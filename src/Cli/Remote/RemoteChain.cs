using System.CommandLine;
using System.Globalization;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Remote;

/// <summary>Which chain of a running service is meant.</summary>
internal static class RemoteChain
{
    /// <summary>An option that names one. It may be left out where the service has no other.</summary>
    public static Option<string?> Option(string what) =>
        new("--chain") { Description = $"Name or id of {what}; not needed where the service has only one", HelpName = "CHAIN" };

    /// <summary>Its name or chain id there: as --network has it, of the rollup file, or the only one that the service has.</summary>
    /// <param name="option">The flag that names a chain, for the error.</param>
    public static async Task<string> FindAsync(
        GatewayClient client, string? network, string? rollup, CancellationToken cancellationToken, string option = "--network")
    {
        if (rollup is not null) return ValueParser.Chain(network, rollup).ChainId.ToString(CultureInfo.InvariantCulture);
        if (network is not null) return network;
        ChainJson[] chains = (await client.GetAsync<StatusJson>("/v1/status", cancellationToken)).Chains;
        return chains is [{ } only]
            ? only.ChainId.ToString(CultureInfo.InvariantCulture)
            : throw new UsageException(
                $"Name the chain with {option}. The service has {string.Join(", ", chains.Select(static c => c.Name))}.");
    }
}
