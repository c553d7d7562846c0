using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Contracts.Storing;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;

namespace OpSync.Cli.Diagnostics;

/// <summary>Detects a running cluster that is older than the previous release, so that it cannot upgrade silo by silo.</summary>
/// <remarks>
/// The membership rows of 0.5.0 and 0.6.0 are alike, so the health monitor's document is the evidence. It shows only the release
/// of the silo that wrote it last.
/// </remarks>
internal static class SiloReleaseCheck
{
    private const string MonitorGrainType = "watch";

    /// <summary>Every release from 0.6.0 on writes this key, and earlier ones drop it.</summary>
    private const string KeyOfPreviousRelease = "Probes";

    /// <summary>Returns no result unless the silos are too old.</summary>
    /// <exception cref="IOException">The database is unreachable.</exception>
    public static async Task<CheckResult[]> RunAsync(PostgresOptions options, CancellationToken cancellationToken)
    {
        if (!await PostgresMembers.HasLiveSilosAsync(options, cancellationToken)) return [];
        var documents = await PostgresStateRows.ListAsync(options, MonitorGrainType, cancellationToken);
        if (!documents.Exists(static d => IsOlder(d.Payload))) return [];
        return
        [
            new CheckResult(
                "cluster", Severity.Critical,
                "Silos are running, and OpSync 0.5.0 or earlier last wrote the cluster's health state. This version works only "
                    + "beside 0.6.0.",
                "Upgrade all silos and gateways to 0.6.0 first, or stop them all before you start this version."),
        ];
    }

    private static bool IsOlder(byte[] payload)
    {
        try
        {
            return JsonNode.Parse(StateSerializer.Decode<StateBlob>(payload).Json) is JsonObject document
                && !document.ContainsKey(KeyOfPreviousRelease);
        }
        catch (JsonException)
        {
            return false;   // a damaged document shows no release
        }
    }
}
