using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <c>opsync alerts</c>: commands for the receivers of incident alerts.
internal static class AlertsCommand
{
    public static Command Create()
    {
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file with the receivers; default: opsync.json in the current directory");
        Option<bool> json = new("--json") { Description = "Print JSON" };
        Command attempt = new("test", "Send a test notification to each receiver in alerts.webhook.") { config, json };
        attempt.SetAction(async (parsed, cancellationToken) =>
        {
            SettingValues values = AmbientConfig.Read(parsed.GetValue(config));
            ServiceConfig? serviceConfig = new ServiceConfigParser(values, Role.Up).Parse();
            if (serviceConfig is null) throw new UsageException(string.Join("\n", values.FormatErrors()));
            if (serviceConfig.Silo.Webhooks.Urls.Count == 0)
                throw new UsageException("No alert receivers are configured. Set alerts.webhook.");
            IReadOnlyList<CheckResult> checks =
                await AlertChecks.RunAsync(serviceConfig.Silo, TimeProvider.System, cancellationToken);
            return CheckPrinter.Print(checks, parsed.GetValue(json), "All test notifications were delivered.");
        });
        return new Command("alerts", "Test the alert receivers.") { attempt };
    }
}
