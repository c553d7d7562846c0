using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Json;
using OpSync.Hosting;

namespace OpSync.Cli.Diagnostics;

/// <summary>Requests the results of a running service's <see cref="InServiceChecker"/>.</summary>
internal static class RemoteConfigChecks
{
    private const string About = "configuration";

    /// <summary>A failed request only skips the checks, because a read-only token is no fault.</summary>
    public static async Task<IReadOnlyList<CheckResult>> RequestAsync(GatewayClient client, CancellationToken cancellationToken)
    {
        try
        {
            var page = await client.SendAsync<PageJson<CheckReport>>(HttpMethod.Post, "/v1/checks", null, cancellationToken);
            return [.. page.Items.Select(CheckResult.From)];
        }
        catch (Exception e) when (e is RemoteException or HttpRequestException or TimeoutException or UsageException)
        {
            return [CheckResult.Skipped(About, e.Message)];
        }
    }

    /// <summary>Adds the results that are about another item than the status, or more severe.</summary>
    public static IReadOnlyList<CheckResult> Merge(IReadOnlyList<CheckResult> ofStatus, IReadOnlyList<CheckResult> ofConfig)
    {
        CheckResult[] added = [.. ofConfig.Where(check => !ofStatus.Any(s => Covers(s, check)))];
        return [.. ofStatus.Where(s => s.Level is not null || !added.Any(check => IsSameItem(s, check))), .. added];
    }

    /// <summary>An equal name does not prove an equal problem: a node can have an incident, and also be a sequencer.</summary>
    private static bool Covers(CheckResult known, CheckResult check) => check.Level is null
        ? IsSameItem(known, check)
        : known.SharesSubjectWith(check) && (known.NeedsAction || known.Level >= check.Level);

    private static bool IsSameItem(CheckResult one, CheckResult other) =>
        one.About == other.About || one.SharesSubjectWith(other);
}
