using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Heads.Polling;

/// <summary>Requests a source's sync status together with the version of the node that reports it.</summary>
/// <remarks>
/// A load balancer sends a batch to one node. With separate calls, round robin can send every request for the version to an
/// upgraded node, and every request for the status to an outdated one.
/// </remarks>
internal static class VersionedStatusReader
{
    private const string StatusMethod = "optimism_syncStatus";
    private const int StatusId = 1;
    private const int VersionId = 2;

    /// <summary>Maximum response size. A status has about 3 KiB.</summary>
    private const int ResponseBytesMax = 1 << 20;

    private static readonly string Batch =
        $"[{JsonRpcClient.Write(StatusMethod, "[]", StatusId)},{JsonRpcClient.Write("optimism_version", "[]", VersionId)}]";

    /// <returns>The status or the error. The version is empty if the same response did not contain it.</returns>
    public static async Task<(JsonElement Status, string Version, CallProblem? Problem)> ReadAsync(
        JsonRpcClient client, SourceEndpoint source, CancellationToken cancellationToken)
    {
        (UntrustedJsonDocument? response, CallProblem? problem) = await client.SendAsync(
            source, Batch, ResponseBytesMax, budget: null, requestsGzip: false, null, cancellationToken).ConfigureAwait(false);
        using (response)
        {
            if (response is not null && FindResult(response.Root, StatusId) is { ValueKind: JsonValueKind.Object } found)
                return (found.Clone(), FindResult(response.Root, VersionId).Text() ?? "", null);
        }

        if (problem is { Fault: CallFault.Timeout or CallFault.Unreachable }) return (default, "", problem);

        // A proxy may reject batches. The source's heads are still usable then.
        (JsonElement status, problem) =
            await client.CallAsync(source, StatusMethod, "[]", JsonValueKind.Object, cancellationToken).ConfigureAwait(false);
        return (status, "", problem);
    }

    private static JsonElement FindResult(JsonElement batch, ulong id) =>
        batch.Items().FirstOrDefault(part => part.Member("id").Number() == id).Member("result");
}
