using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Sync;

/// <summary><c>opsync anchors</c>: the trusted blocks of one chain of a running service.</summary>
internal static class AnchorsCommand
{
    public static Command Create()
    {
        RemoteOptions remote = new();
        Option<string?> chain = RemoteChain.Option("the chain");
        Argument<ulong> number = new("NUMBER") { Description = "Height of the anchor" };
        Command list = new("list", "List a chain's anchors with their trust ranks, highest first.") { chain };
        Command withdraw = new("withdraw", "Withdraw an anchor, and the trust that it gave to blocks. Needs the scope admin.")
        {
            number, chain,
        };
        Command group = new("anchors", "List a chain's trusted blocks, or withdraw a wrong one.")
        {
            list.WithRemoteAction(remote, ListAsync), withdraw.WithRemoteAction(remote, WithdrawAsync), chain,
        };
        return group.WithRemoteAction(remote, ListAsync);

        async Task ListAsync(ParseResult parsed, GatewayClient client, bool isJson, CancellationToken cancellationToken)
        {
            RemoteCommands<AnchorJson> anchors = await FindAsync(parsed, client, cancellationToken);
            await anchors.PrintAllAsync(client, chain: null, others: "", isJson, cancellationToken);
        }

        async Task WithdrawAsync(ParseResult parsed, GatewayClient client, bool isJson, CancellationToken cancellationToken)
        {
            string height = parsed.GetValue(number).ToString(CultureInfo.InvariantCulture);
            RemoteCommands<AnchorJson> anchors = await FindAsync(parsed, client, cancellationToken);
            await anchors.DeleteAsync(client, $"/{height}", height, "Withdrawn", isJson, cancellationToken);
        }

        async Task<RemoteCommands<AnchorJson>> FindAsync(
            ParseResult parsed, GatewayClient client, CancellationToken cancellationToken)
        {
            string name = await RemoteChain.FindAsync(client, parsed.GetValue(chain), rollup: null, cancellationToken, "--chain");
            return new RemoteCommands<AnchorJson>(remote, "anchor", $"/v1/chains/{Uri.EscapeDataString(name)}/anchors", Print);
        }
    }

    private static void Print(IReadOnlyList<AnchorJson> anchors) => TextTable.Print(
        anchors, new("number", static a => $"{a.Number}"), new("rank", static a => a.Rank), new("hash", static a => a.Hash));
}
