using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;

namespace OpSync.Cli.Nodes;

/// <summary><c>opsync nodes</c>: execution clients and op-nodes that a running service keeps at the tip.</summary>
internal static class NodesCommand
{
    public static Command Create()
    {
        RemoteOptions remote = new();
        RemoteCommands<NodeReport> nodes = Of(remote);
        return nodes.Group(
            "nodes", "Execution clients and op-nodes that a running service keeps at the tip.",
            nodes.List("List nodes with their heads and status."),
            NodeAddCommand.Create(remote),
            Remove(nodes),
            Show(remote, nodes),
            Pause(remote, nodes),
            Resume(remote, nodes),
            Drain(remote, nodes),
            nodes.One("undrain", "Return a drained node to the load balancers.", HttpMethod.Post, "/undrain"),
            RollingRestartCommand.Create(remote, nodes.Names()));
    }

    private static Command Remove(RemoteCommands<NodeReport> nodes)
    {
        ConfigFileNodeEditor? editor = null;   // one for all names, so that the file is backed up once
        return nodes.Remove("Stop syncing nodes. Their data is not affected.", async (client, name, cancellationToken) =>
        {
            if (client.ConfigFile is not { } file) return false;
            editor ??= new ConfigFileNodeEditor(client, file);
            return await editor.RemoveAsync(name, cancellationToken);
        });
    }

    private static Command Pause(RemoteOptions remote, RemoteCommands<NodeReport> nodes)
    {
        Option<TimeSpan?> length = Durations.Option("--for", "Resume automatically after this time");
        Option<string?> reason = Flag.Of<string?>("--reason", "TEXT", "Reason to show in the status");
        return Switch(
            remote, nodes,
            new Command("pause", "Stop sending blocks to a node until it is resumed.") { length, reason }, parsed =>
            {
                List<string> query = [];
                if (parsed.GetValue(length) is { } time)
                    query.Add(string.Create(CultureInfo.InvariantCulture, $"seconds={time.TotalSeconds:F0}"));
                if (parsed.GetValue(reason) is { } text) query.Add("why=" + Uri.EscapeDataString(text));
                return query.Count == 0 ? "" : "?" + string.Join('&', query);
            }, length);
    }

    private static Command Resume(RemoteOptions remote, RemoteCommands<NodeReport> nodes)
    {
        Option<bool> fleetOnly = new("--fleet-only")
        {
            Description = "With --all: end only the fleet-wide pause, so that nodes paused by name stay paused",
        };
        return Switch(
            remote, nodes, new Command("resume", "Resume a node. A block that it rejected is sent once more.") { fleetOnly },
            parsed =>
            {
                if (!parsed.GetValue(fleetOnly)) return "";
                if (!parsed.GetValue<bool>("--all")) throw new UsageException("--fleet-only requires --all.");
                return "?fleetOnly=true";
            });
    }

    private static Command Drain(RemoteOptions remote, RemoteCommands<NodeReport> nodes)
    {
        Argument<string> id = nodes.Id();
        Command command = new("drain", "Take a node out of the load balancers. It still receives blocks.") { id };
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string path = $"/{Uri.EscapeDataString(parsed.GetValue(id)!)}/drain";
            IReadOnlyList<NodeReport> fleet = await AllAsync(client, cancellationToken);
            NodeReport node = await nodes.SendAsync(client, HttpMethod.Post, path, null, isJson, cancellationToken);
            if (fleet.Any(n => n.ChainId == node.ChainId && n.Name != node.Name && n.Serving == ServingStatus.Serving)) return;
            await Console.Error.WriteLineAsync(Terminal.Clean(
                $"Warning: no other node of chain {node.ChainId} is serving. To undo, run 'opsync nodes undrain {node.Name}'."),
                CancellationToken.None);
        });
    }

    /// <summary>Creates a command that acts on one node or on all nodes.</summary>
    /// <param name="needed">An option that is required when acting on all nodes, or null.</param>
    private static Command Switch(
        RemoteOptions remote, RemoteCommands<NodeReport> nodes, Command command, Func<ParseResult, string> query,
        Option? needed = null)
    {
        Argument<string> id = nodes.Id();
        id.Arity = ArgumentArity.ZeroOrOne;
        Option<bool> all = new("--all") { Description = "All nodes" };
        Option<string?> chainOption = RemoteChain.Filter("With --all: only the nodes of this chain, each as if it were named");
        command.Arguments.Add(id);
        command.Options.Add(all);
        command.Options.Add(chainOption);
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string? node = parsed.GetValue(id);
            if (node is null != parsed.GetValue(all)) throw new UsageException("Specify either a node name or --all.");
            string? chain = parsed.GetValue(chainOption);
            if (chain is not null && node is not null) throw new UsageException("--chain requires --all.");
            string suffix = RemoteChain.AddTo($"/{command.Name}{query(parsed)}", chain);
            if (node is not null)
            {
                NodeReport changed = await nodes.SendAsync(
                    client, HttpMethod.Post, $"/{Uri.EscapeDataString(node)}{suffix}", null, isJson, cancellationToken);
                return command.Name == "pause" ? CheckConfirmation([changed]) : ExitCode.Done;
            }

            if (chain is null && needed is not null && parsed.GetResult(needed) is null)
                throw new UsageException($"--all requires {needed.Name} TIME, because a fleet-wide pause must expire.");
            PageJson<NodeReport> page = await client.SendAsync<PageJson<NodeReport>>(
                HttpMethod.Post, "/v1/fleet" + suffix, null, cancellationToken);
            if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(page), CancellationToken.None);
            else Print(page.Items);
            return command.Name == "pause" ? CheckConfirmation(page.Items) : ExitCode.Done;
        });
    }

    /// <summary>Returns the exit code of a pause. A script must not begin maintenance while a node can receive blocks.</summary>
    private static int CheckConfirmation(IEnumerable<NodeReport> nodes)
    {
        string? names = Incidents.FormatNames(nodes.Where(static n => n.IsPauseConfirmed == false).Select(static n => n.Name));
        if (names is null) return ExitCode.Done;
        Terminal.WriteError(
            $"Incomplete: the pause of {names} is unconfirmed, so the other instance of the HA pair may still send blocks. "
                + "Start or repair that instance before you begin maintenance, or keep it stopped until you have finished.");
        return ExitCode.Incomplete;
    }

    private static Command Show(RemoteOptions remote, RemoteCommands<NodeReport> nodes)
    {
        Argument<string> id = nodes.Id();
        Command command = new("show", "Show a node's heads, driver and incidents.") { id };
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            NodeReport node = await client.GetAsync<NodeReport>(PathOf(parsed.GetValue(id)!), cancellationToken);
            if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(node), CancellationToken.None);
            else await NodeDetails.PrintAsync(client, node, cancellationToken);
        });
    }

    /// <summary>Returns the route of a node.</summary>
    public static string PathOf(string name) => $"/v1/nodes/{Uri.EscapeDataString(name)}";

    /// <summary>All nodes of a service, or of one of its chains.</summary>
    public static Task<IReadOnlyList<NodeReport>> AllAsync(
        GatewayClient client, CancellationToken cancellationToken, string? chain = null) =>
        Of(new RemoteOptions()).AllAsync(client, chain, cancellationToken);

    private static RemoteCommands<NodeReport> Of(RemoteOptions remote) =>
        new(remote, "node", "/v1/nodes", Print, nameOf: static n => n.Name);

    public static void Print(IReadOnlyList<NodeReport> nodes) =>
        TextTable.Print(NodeColumns.Sort(nodes, []), [.. NodeColumns.Of(nodes, static _ => null), NodeColumns.Note]);
}
