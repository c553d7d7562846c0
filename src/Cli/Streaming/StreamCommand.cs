using System.CommandLine;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Client;

namespace OpSync.Cli.Streaming;

/// <summary><c>opsync stream</c>: prints the records of a running service's stream as JSON lines.</summary>
internal static class StreamCommand
{
    public static Command Create()
    {
        RemoteOptions remote = new();
        Option<string?> chain = RemoteChain.Option("the chain");
        Command command = new("stream", "Print verified blocks and logs from any height as JSON lines, and follow the chain.")
        {
            chain,
        };
        StreamArguments arguments = new(command);
        command.Add(remote.Config);
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            (StreamOptions options, bool includesHeads) = arguments.Read(parsed);
            using GatewayClient gateway = remote.Connect(parsed);
            string name = await RemoteChain.FindAsync(gateway, parsed.GetValue(chain), null, cancellationToken, chain.Name);
            return await RunAsync(gateway, name, options, includesHeads, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RunAsync(
        GatewayClient gateway, string chain, StreamOptions options, bool includesHeads, CancellationToken cancellationToken)
    {
        using HttpClient http = gateway.CreateStreamingClient();
        using OpSyncClient client = new(http);
        await using Stream output = NewFile.OpenStdout();
        using StreamPrinter printer = new(output);
        options = options with { OnStatus = printer.Show };
        IAsyncEnumerable<StreamEvent> events = includesHeads
            ? client.StreamWithHeadsAsync(chain, options, cancellationToken)
            : client.StreamAsync(chain, options, cancellationToken);
        try
        {
            await foreach (StreamEvent change in events)
            {
                if (printer.TryPrint(change)) continue;
                return options.To is null ? ExitCode.Done : ExitCode.Incomplete;
            }

            return ExitCode.Done;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            printer.ShowHowToResume();
            return options.To is null ? ExitCode.Done : ExitCode.Incomplete;
        }
        catch (OpSyncException e)
        {
            if (e.CanRetry) printer.ShowHowToResume();
            throw GatewayClient.Explain(e);
        }
    }
}
