using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Peers;

/// <c>opsync peers block</c>, <c>unblock</c> and <c>blocked</c>: manage the blocklist of a running service, which holds peer IDs
/// and network addresses.
internal static class BlockCommands
{
    /// <c>blocked</c>: lists the blocklist.
    public static Command List(RemoteOptions remote) =>
        Blocked(remote).List("List blocked and banned peers, addresses and subnets.", "blocked", hasChains: false);

    /// <summary>Creates the <c>block</c> or <c>unblock</c> command.</summary>
    /// <param name="name">The command name.</param>
    public static Command Change(string name, string description, RemoteOptions remote, RemoteCommands<PeerReport> peers)
    {
        RemoteCommands<BlockedJson> blocked = Blocked(remote);
        Argument<string> subjectArgument =
            new("id") { Description = "Peer id, node:NAME, IP address, or subnet such as 192.0.2.0/24" };
        return new Command(name, description) { subjectArgument }
            .WithRemoteAction(remote, (parsed, client, isJson, cancellationToken) =>
            {
                string subject = parsed.GetValue(subjectArgument)!;
                string escaped = Uri.EscapeDataString(subject);

                // An address has a dot or a colon, which the prefix of a peer id never has.
                if (PeerAddress.IsName(subject) || !subject.AsSpan().ContainsAny('.', ':'))
                {
                    return peers.FindAsync(client, subject, found => peers.SendAsync(
                        client, HttpMethod.Post, $"/{Uri.EscapeDataString(found)}/{name}", null, isJson, cancellationToken),
                        cancellationToken);
                }

                if (name == "unblock")
                    return blocked.DeleteAsync(client, $"?network={escaped}", subject, "Unblocked", isJson, cancellationToken);
                return blocked.SendAsync(
                    client, HttpMethod.Post, "", new BlockPostJson { Network = subject }, isJson, cancellationToken);
            });
    }

    private static RemoteCommands<BlockedJson> Blocked(RemoteOptions remote) =>
        new(remote, "block", "/v1/blocked", Print);

    private static void Print(IReadOnlyList<BlockedJson> blocked) => TextTable.Print(
        blocked,
        new("blocked", static b => b.Subject),
        new("kind", static b => b.Kind, 2),
        new("by", static b => b.ByOperator ? "operator" : "ban"),
        new(
            "until",
            static b => b.Until is { } end
                ? string.Create(CultureInfo.InvariantCulture, $"{end.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z")
                : "unblocked",
            1),
        new("with addresses", static b => string.Join(' ', b.Addresses), 3));
}
