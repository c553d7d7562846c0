using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <c>opsync doctor</c>: checks each connection of a service and suggests fixes.
internal static class DoctorCommand
{
    public static Command Create()
    {
        RemoteOptions remote = new();
        Option<string?> config = Flag.Of<string?>(
            "--config", "FILE", "Configuration file to check from this machine; default: opsync.json in the current directory");
        Option<bool> sendAlert = new("--send-alert") { Description = "Also send a test notification to each alerts.webhook" };
        Option<bool> strict = new("--strict") { Description = "Treat warnings about the configuration file as failures" };
        Option<Role?> role = Flag.Of<Role?>(
            "--role", "ROLE", "Role to check the file for: up, silo or gateway; default: the one that runs on this machine");
        Command command = new("doctor", "Check a service's configuration and connections, and suggest fixes.")
        {
            config,
            sendAlert,
            strict,
            role,
            remote.Json
        };
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            bool json = parsed.GetValue(remote.Json);
            bool isRemote = remote.IsGiven(parsed, config);
            if (isRemote || (parsed.GetValue(config) is null && !AmbientConfig.HasFile))
            {
                if (parsed.GetValue(sendAlert))
                {
                    throw new UsageException(
                        "--send-alert requires the configuration with the receivers. Specify --config FILE.");
                }

                if (parsed.GetValue(strict)) throw new UsageException("--strict checks a configuration. Specify --config FILE.");
                using GatewayClient client = remote.Connect(parsed);
                return await CheckServiceAsync(client, json, isRemote, cancellationToken);
            }

            SettingValues values = AmbientConfig.Read(parsed.GetValue(config));
            if (values.Note is { } note && !json) Terminal.WriteError(note);
            IReadOnlyList<CheckResult> checks = await RunChecksAsync(
                values, TimeProvider.System, NodeChecks.RecheckDelay, parsed.GetValue(sendAlert), cancellationToken,
                () => remote.Connect(parsed, own: LocalService.Of(values)), parsed.GetValue(role));
            if (parsed.GetValue(strict))
                checks = [.. checks.Select(static c => c.IsConfigWarning ? c with { Level = Severity.Warning } : c)];
            return CheckPrinter.Print(checks, json);
        });
        return command;
    }

    /// <param name="isSpecified">False if the service's address is only the default.</param>
    private static async Task<int> CheckServiceAsync(
        GatewayClient client, bool json, bool isSpecified, CancellationToken cancellationToken)
    {
        string? file = isSpecified ? null : client.ConfigFile ?? RestoredConfig.Find(AmbientConfig.Read().DataDir);
        if (file is not null && !json)
            Terminal.WriteError($"Not checked: the configuration file. To check it, add --config {file}");
        try
        {
            (IReadOnlyList<CheckResult> checks, string text) = await ServiceChecks.RunAsync(client, cancellationToken);
            IReadOnlyList<CheckResult> ofConfig = await RemoteConfigChecks.RequestAsync(client, cancellationToken);
            return CheckPrinter.Print(RemoteConfigChecks.Merge(checks, ofConfig), json, text);
        }
        catch (HttpRequestException e) when (!isSpecified && file is null)
        {
            throw new CommandFailedException(
                $"This directory has no {AmbientConfig.DefaultFile}: create one with 'opsync init', or specify --config FILE. "
                    + e.Message, e);
        }
    }

    /// <summary>Checks everything that a configuration references.</summary>
    /// <param name="recheckDelay">Delay before a node with a stale head is probed again.</param>
    /// <param name="sendsAlert">True to send a test notification to alert receivers.</param>
    /// <param name="connect">Creates a client for the configured service, if it is running; null to omit the service.</param>
    /// <param name="role">The role whose settings are checked; null to detect it.</param>
    internal static async Task<IReadOnlyList<CheckResult>> RunChecksAsync(
        SettingValues values, TimeProvider time, TimeSpan recheckDelay, bool sendsAlert, CancellationToken cancellationToken,
        Func<GatewayClient>? connect = null, Role? role = null)
    {
        const string about = "configuration";

        // A gateway has no alert receivers, so a test notification needs the other settings too.
        role ??= LocalRoleDetector.Detect(values);
        if (sendsAlert && role == Role.Gateway) role = Role.Up;
        ServiceConfig? serviceConfig = new ServiceConfigParser(values, role.Value).Parse();
        List<CheckResult> checks =
        [
            .. values.FormatErrors().Select(static p => new CheckResult(about, Severity.Critical, p)),
            .. values.Warnings.Concat(SetupWarnings.FindMissingSecrets(values))
                .Select(static w => new CheckResult(about, Severity.Notice, w.ToString()) { IsConfigWarning = true }),
        ];
        if (serviceConfig is null) return checks;
        if (checks.Count == 0) checks.Add(new CheckResult(about, null, "The configuration is valid."));
        ConfigCheckRunner runner = new(serviceConfig, time)
        {
            RecheckDelay = recheckDelay,
            SendsAlert = sendsAlert,
            Identity = serviceConfig.Silo.Pair is null ? null : LocalService.Of(values).Identity,
        };
        await runner.RunAsync(checks, cancellationToken);
        if (runner.IsServiceRunning && connect is not null)
        {
            using GatewayClient client = connect();
            IReadOnlyList<CheckResult> running = await RunningServiceChecks.RunAsync(client, checks, cancellationToken);
            checks.RemoveAll(check => running.Any(check.IsSupersededBy));
            checks.AddRange(running);
        }

        return checks;
    }
}
