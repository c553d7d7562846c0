using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Json;

namespace OpSync.Cli.Peers;

/// <summary><c>opsync peers</c>: the peers of a running service.</summary>
internal static class PeersCommand
{
    public static Command Create()
    {
        RemoteOptions remote = new();
        RemoteCommands<PeerReport> peers = Of(remote);
        return peers.Group(
            "peers", "Manage the peers of a running service.",
            peers.List("List peers with score and counters."),
            Add(remote, peers),
            peers.Remove("Remove peers.", explainKept: ExplainKept),
            peers.One("show", "Show a peer with its addresses, ranges and score history.", HttpMethod.Get, "", PrintMore),
            BlockCommands.Change("block", "Block a peer, an address or a subnet until it is unblocked.", remote, peers),
            BlockCommands.Change(
                "unblock", "Unblock a peer, an address or a subnet. Also clears a peer's ban and cooldown.", remote, peers),
            BlockCommands.List(remote),
            peers.One("protect", "Protect a peer from bans: it gets a cooldown instead.", HttpMethod.Post, "/protect"),
            peers.One("unprotect", "Remove a peer's protection from bans.", HttpMethod.Post, "/unprotect"));
    }

    /// <summary>Returns all data sources of a chain.</summary>
    public static Task<IReadOnlyList<PeerReport>> AllAsync(
        GatewayClient client, string chain, CancellationToken cancellationToken) =>
        Of(new RemoteOptions()).AllAsync(client, chain, cancellationToken);

    private static RemoteCommands<PeerReport> Of(RemoteOptions remote) =>
        new(remote, "peer", "/v1/peers", Print, static p => p.PeerId);

    private static Command Add(RemoteOptions remote, RemoteCommands<PeerReport> peers)
    {
        Argument<string> address = new("address")
        {
            Description = "Multiaddr with the peer id, or enode://... of an execution client",
        };
        Option<string?> chain = RemoteChain.Option("the chain it serves");
        return new Command("add", "Add a peer and connect to it.") { address, chain }.WithRemoteAction(
            remote, async (parsed, client, isJson, cancellationToken) =>
            {
                PeerPostJson post = new()
                {
                    Chain = await RemoteChain.FindAsync(client, parsed.GetValue(chain), null, cancellationToken, chain.Name),
                    Address = parsed.GetValue(address)!,
                };
                await peers.SendAsync(client, HttpMethod.Post, "", post, isJson, cancellationToken);
            });
    }

    private static string ExplainKept(PeerReport peer) => peer.BannedUntil is null
        ? $"Removed {peer.PeerId}, but it is listed again."
        : $"{peer.PeerId} stays listed, because it is {peer.State}. Its addresses are deleted. To remove it, unblock it first.";

    private static void PrintMore(PeerReport peer)
    {
        foreach (string address in peer.Addresses) Console.WriteLine($"address  {address}");
        foreach (string range in peer.RangeIds) Console.WriteLine($"serves range  {range}");
        foreach (PeerLedgerEntry entry in peer.Ledger)
        {
            string reason = Terminal.Clean(DisplayFormat.Reason(entry.Reason));
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture, $"{entry.When.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z  {entry.Amount,8:F2}  {reason}"));
        }
    }

    private static void Print(IReadOnlyList<PeerReport> peers)
    {
        Func<string, string> shorten = ShortId.For(peers.Select(static p => p.PeerId));
        TextTable.Print(
            peers,
            new("peer", p => shorten(p.PeerId)),
            new("state", DescribeState) { IsText = true, Tone = ToneOf },
            new("score", static p => p.Score.ToString("F1", CultureInfo.InvariantCulture), 1),
            new("open", static p => $"{p.InFlight}", 4),
            new("requests", static p => $"{p.Requests}", 3),
            new("ok", static p => $"{p.Ok}", 2),
            new("not found", static p => $"{p.NotFound}", 7),
            new("limited", static p => $"{p.RateLimited}", 7),
            new("timeout", static p => $"{p.Timeouts}", 7),
            new("failed", static p => $"{p.Failed}", 6),
            new("malformed", static p => $"{p.Malformed}", 5),
            new("rejected", static p => $"{p.Rejected}", 5),
            new("agent", static p => p.Agent, 8));
    }

    private static string DescribeState(PeerReport peer) => peer.GossipOnly ? $"{peer.State}, gossip only" : peer.State;

    private static Tone ToneOf(PeerReport peer) => peer.State switch
    {
        "ok" => Tone.Good,
        "resting" => Tone.Busy,
        "banned" or "blocked" => Tone.Bad,
        _ => Tone.Warn,
    };
}
