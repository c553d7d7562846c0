using System.CommandLine;
using OpSync.Cli.Nodes;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Status;

/// <c>opsync status</c>: shows a summary and the health status of a running service.
internal static class StatusCommand
{
    private static readonly TimeSpan WatchPeriod = TimeSpan.FromSeconds(2);

    public static Command Create()
    {
        RemoteOptions remote = new();
        Option<bool> watch = new("--watch", "-w") { Description = "Refresh continuously until Ctrl-C" };
        Option<bool> exitCode =
            new("--exit-code") { Description = "Exit with 1 if the service is unhealthy or its health is unknown" };
        Command command = new("status", "Show the nodes, chains and health of a running service.")
        {
            watch, exitCode,
        };
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            LiveScreen screen = new();
            (StatusJson status, IReadOnlyList<string> lines) = await PollAsync(client, isJson, cancellationToken);
            DateTimeOffset seen = TimeProvider.System.GetLocalNow();
            Show(lines);
            while (parsed.GetValue(watch))
            {
                try
                {
                    await Task.Delay(WatchPeriod, cancellationToken);
                    (status, lines) = await PollAsync(client, isJson, cancellationToken);
                    seen = TimeProvider.System.GetLocalNow();
                    Show(lines);
                }
                catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
                {
                    break;
                }
                catch (Exception e) when (e is HttpRequestException or TimeoutException or RemoteException { IsTransient: true })
                {
                    // Keep showing the last known status, marked as stale.
                    string old = $"No update since {seen:HH:mm:ss}: {e.Message}";
                    if (!isJson) screen.Show([.. lines, "", .. Terminal.Wrap(old, Terminal.Width ?? int.MaxValue)]);
                }
            }

            return parsed.GetValue(exitCode) && status.Verdict is not { Ok: true } ? ExitCode.Failed : ExitCode.Done;

            void Show(IReadOnlyList<string> lines)
            {
                if (parsed.GetValue(watch) && !isJson) screen.Show(lines);
                else foreach (string line in lines) Console.Out.WriteLine(line);
            }
        });
    }

    private static async Task<(StatusJson Status, IReadOnlyList<string> Lines)> PollAsync(
        GatewayClient client, bool isJson, CancellationToken cancellationToken)
    {
        StatusJson status = await client.GetAsync<StatusJson>("/v1/status", cancellationToken);
        if (isJson) return (status, [GatewayClient.ToJson(status)]);
        IReadOnlyList<NodeReport> nodes = status.Nodes ?? await NodesCommand.AllAsync(client, cancellationToken);
        return (status, StatusView.Draw(status, nodes, Terminal.Width, Terminal.HasColors));
    }
}
