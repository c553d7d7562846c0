using OpSync.Cli.Output;
using OpSync.Cli.Remote;

namespace OpSync.Cli.Diagnostics;

/// <summary>
/// Adds the running service's results to those of its configuration file. Only the service has the open incidents and the
/// nodes that were added by command.
/// </summary>
internal static class RunningServiceChecks
{
    public const string About = "running service";

    /// <param name="reported">The results for the configuration file, which are not repeated.</param>
    public static async Task<IReadOnlyList<CheckResult>> RunAsync(
        GatewayClient client, IReadOnlyList<CheckResult> reported, CancellationToken cancellationToken)
    {
        try
        {
            (IReadOnlyList<CheckResult> checks, string status) = await ServiceChecks.RunAsync(client, cancellationToken);
            Severity? level = checks.Any(static c => c.Level is not null) ? Severity.Notice : null;
            return [new CheckResult(About, level, status), .. checks.Where(IsNew)];
        }
        catch (RemoteException e) when (e.NeedsToken)
        {
            return [CheckResult.Skipped(About, e.Message)];
        }
        catch (Exception e) when (e is HttpRequestException or TimeoutException or RemoteException)
        {
            return [new CheckResult(About, Severity.Critical, $"Failed to read the status. {e.Message}")];
        }

        bool IsNew(CheckResult check)
        {
            if (check.NeedsAction) return !reported.Any(r => r.About == check.About && r.NeedsAction);
            if (reported.Any(r => r.Level is not null && r.SharesSubjectWith(check))) return false;
            bool isNode = check.About.StartsWith("node ", StringComparison.Ordinal);
            return check.Level is not null || (isNode && !reported.Any(r => r.About == check.About));
        }
    }
}
