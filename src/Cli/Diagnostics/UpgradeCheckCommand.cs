using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Diagnostics;

/// <c>opsync upgrade-check</c>: reports what would prevent this version's start while another version still runs. Read-only.
internal static class UpgradeCheckCommand
{
    public static Command Create()
    {
        UpOptions options = new();
        Option<Role?> role = new("--role")
        {
            Description = "Also check the configuration for this role: up, silo or gateway "
                + "(default with a configuration file: the cluster role that runs on this machine, otherwise up)",
            HelpName = "ROLE",
        };
        Option<bool> json = CommonOptions.Json();
        Command command = new(
            "upgrade-check",
            "Check what would prevent this version's start, how long migration takes, and whether rollback is possible.")
        {
            role, json,
        };
        options.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            SettingValues values = options.Read(parsed);
            string? directory = parsed.GetValue<string?>(Settings.DataDir.Flag);
            string? database = parsed.GetValue<string?>(Settings.Postgres.Flag);
            bool namesStore = directory is not null || database is not null;
            bool hasConfig = parsed.GetValue(role) is not null || parsed.GetValue<string?>("--config") is not null
                || (!namesStore && values.ConfigFile is not null);
            if (hasConfig || !namesStore)
            {
                if (values.Note is { } note) Terminal.WriteError(note);
                if (values.HasUnreadFile) throw new UsageException(string.Join('\n', values.FormatErrors()));
                directory = values.DataDir;
                database = values.Get(Settings.Postgres);
            }

            UpgradeChecks checks = new(values, cancellationToken);
            if (!hasConfig)
            {
                return CheckPrinter.Print(
                    await checks.CheckStoresAsync(directory, database), parsed.GetValue(json),
                    "This version supports the format of the stored data. To check a configuration too, add --role.");
            }

            return CheckPrinter.Print(
                await checks.CheckMemberAsync(parsed.GetValue(role) ?? LocalRoleDetector.Detect(values)), parsed.GetValue(json),
                "This version can start with this configuration and the stored data.");
        });
        return command;
    }
}
