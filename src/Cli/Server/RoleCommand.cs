using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.Hosting.Stores;

namespace OpSync.Cli.Server;

/// <c>opsync up</c>, <c>silo</c> and <c>gateway</c>: run the entire service, or one cluster role, from a single configuration
/// until stopped.
internal static class RoleCommand
{
    public static Command Create(Role role)
    {
        UpOptions options = new();
        Command command = role switch
        {
            Role.Silo => new("silo", "Run a silo of a cluster, which downloads and stores blocks, and sends them to nodes."),
            Role.Gateway => new("gateway", "Run a gateway of a cluster, which serves streams, the HTTP API and the dashboard."),
            _ => new("up", "Run a silo and a gateway in one process, which needs no database server."),
        };
        options.AddTo(command, role);
        command.SetServerAction(async (parsed, cancellationToken) =>
        {
            SettingValues values = options.Read(parsed);
            using StartLog log = new(values.Get(Settings.LogJson));
            if (values.Note is { } note) log.Note(note);
            ConfigSource source = new(values, role);
            StopSignals.HangUp = source.RequestReload;
            try
            {
                if (role != Role.Gateway) await WaitForDisksAsync(values, log, cancellationToken);
                ServiceConfig? config = new ChainLoader(role).Load(values);
                foreach (ConfigProblem warning in values.Warnings) log.Warn(warning.ToString());
                if (config is null || HasOnlyInvalidNodeArguments(values, config)) throw CreateConfigException(values);
                config = config with { Source = source, CreateChecker = static services => new InServiceChecker(services) };
                await ServerHost.RunAsync(config, HostConsole.Instance, cancellationToken);
            }
            catch (Exception e) when (!ServerAction.IsStop(e, cancellationToken) && log.TryFail(e))
            {
                return ExitCode.Of(e);
            }
            finally
            {
                StopSignals.HangUp = null;
            }

            return ExitCode.Done;
        });
        return command;
    }

    /// <summary>Without a file, no reload can fix the nodes, so a service that has no valid one does not start.</summary>
    private static bool HasOnlyInvalidNodeArguments(SettingValues values, ServiceConfig config) =>
        values.ConfigFile is null && config is { FailedNodes.Count: > 0, Nodes.Count: 0, NodeGroups.Count: 0 };

    /// <summary>
    /// Waits for the disks that hold the state and the identity. Files created before the disk is mounted would be hidden by the
    /// mount.
    /// </summary>
    private static async Task WaitForDisksAsync(SettingValues values, StartLog log, CancellationToken cancellationToken)
    {
        bool isInvalid = values.Problems.Exists(static p => SettingValues.NodeIndexOf(p.Path) is null);
        if (isInvalid || values.Has(Settings.P2pKeyDir)) return;
        MountCheck disks = new();
        await disks.WaitAsync(values.DataDir, log.Warn, cancellationToken);
        if (values.Get(Settings.P2pKey) is { } key && Path.GetDirectoryName(Path.GetFullPath(key)) is { } directory)
            await disks.WaitAsync(directory, log.Warn, cancellationToken);
    }

    /// <summary>
    /// Selects the exception, and thus the exit code. An invalid configuration is permanent, so the service should not be
    /// restarted. A missing file may appear later, written by another program or on a newly mounted disk.
    /// </summary>
    private static Exception CreateConfigException(SettingValues values)
    {
        string text = string.Join('\n', values.FormatErrors());
        return values.HasUnreadFile || !values.Problems.TrueForAll(static p => p.IsTransient)
            ? new UsageException(text) : new FileNotFoundException(text);
    }
}
