using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Client;
using OpSync.Codec.Primitives;
using OpSync.Hosting;

namespace OpSync.Cli.Streaming;

/// <summary><c>opsync stream</c>: prints the blocks and reorgs of a running service's stream as JSON lines.</summary>
internal static class StreamCommand
{
    private static readonly string[] Heads = ["unsafe", "safe", "finalized"];

    public static Command Create()
    {
        RemoteOptions remote = new();
        Option<string?> chain = RemoteChain.Option("the chain");
        Option<string> from = Flag.Of<string>("--from", "BLOCK", "First block: a height, unsafe, safe or finalized");
        from.Required = true;
        Option<string?> to = Flag.Of<string?>("--to", "BLOCK", "Last block, as in --from (default: follow the chain)");
        Option<string?> parent =
            Flag.Of<string?>("--parent", "HASH", "Hash of your block below --from, to detect a reorg since an earlier run");
        Option<string> head =
            new("--head") { Description = "Print no block above this head", DefaultValueFactory = _ => "unsafe" };
        head.AcceptOnlyFromAmong(Heads);
        Option<string> format = new("--format") { Description = "Format of each block", DefaultValueFactory = _ => "json" };
        format.AcceptOnlyFromAmong("json", "header");
        Command command = new("stream", "Print verified blocks from any height as JSON lines, and follow the chain.")
        {
            chain, from, to, parent, head, format, remote.Config,
        };
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            StreamOptions options = new()
            {
                From = ParseBound(from.Name, parsed.GetRequiredValue(from)),
                To = parsed.GetValue(to) is { } last ? ParseBound(to.Name, last) : null,
                Parent = CheckParent(parsed.GetValue(parent), parsed.GetRequiredValue(from)),
                Head = ParseHead(parsed.GetRequiredValue(head)),
                HeadersOnly = parsed.GetValue(format) == "header",
            };
            using GatewayClient gateway = remote.Connect(parsed);
            string name = await RemoteChain.FindAsync(gateway, parsed.GetValue(chain), null, cancellationToken, chain.Name);
            return await RunAsync(gateway, name, options, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RunAsync(
        GatewayClient gateway, string chain, StreamOptions options, CancellationToken cancellationToken)
    {
        using HttpClient http = gateway.CreateStreamingClient();
        using OpSyncClient client = new(http);
        await using Stream output = NewFile.OpenStdout();
        using StreamPrinter printer = new(output);
        try
        {
            await foreach (ChainEvent change in client.StreamAsync(
                chain, options with { OnStatus = printer.Show }, cancellationToken))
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
            throw GatewayClient.Explain(e.Message, e.Status, e.Code);
        }
    }

    private static StreamBound ParseBound(string flag, string text)
    {
        if (Heads.Contains(text)) return ParseHead(text);
        return ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number)
            ? number
            : throw new UsageException($"Invalid {flag} '{text}'. Expected a height, unsafe, safe or finalized.");
    }

    private static ChainHead ParseHead(string text) => Enum.Parse<ChainHead>(text, ignoreCase: true);

    private static string? CheckParent(string? parent, string from)
    {
        if (parent is null) return null;
        if (!Hash32.TryParse(parent, out Hash32 hash))
            throw new UsageException($"Invalid --parent '{parent}'. Expected 0x and 64 hex digits.");
        return ulong.TryParse(from, CultureInfo.InvariantCulture, out ulong first) && first > 0
            ? hash.ToString()
            : throw new UsageException($"--parent cannot be combined with --from {from}. Specify a height above 0.");
    }
}
