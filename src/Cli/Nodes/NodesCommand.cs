using System.CommandLine;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Nodes;

/// <summary><c>opsync nodes</c>: execution clients and op-nodes that a running service keeps at the tip.</summary>
internal static class NodesCommand
{
    private static readonly TimeSpan FirstResponseTimeout = TimeSpan.FromSeconds(3);

    public static Command Create()
    {
        RemoteOptions remote = new();
        RemoteCommands<NodeReport> nodes = Of(remote);
        return nodes.Group(
            "nodes", "Execution clients and op-nodes that a running service keeps at the tip.",
            nodes.List("List nodes with their heads and status."),
            Add(remote, nodes),
            nodes.Remove("Stop syncing nodes. Their data is not affected.", static async (client, name, cancellationToken) =>
                client.ConfigFile is { } file
                && await new ConfigFileNodeEditor(client, file).RemoveAsync(name, cancellationToken)),
            nodes.One("show", "Show a node.", HttpMethod.Get, ""),
            Pause(remote, nodes),
            Resume(remote, nodes),
            RollingRestartCommand.Create(remote, nodes.Names()));
    }

    private static Command Pause(RemoteOptions remote, RemoteCommands<NodeReport> nodes)
    {
        Option<TimeSpan?> length = Durations.Option("--for", "Resume automatically after this time");
        Option<string?> reason = Flag.Of<string?>("--reason", "TEXT", "Reason to show in the status; requires --for", "--why");
        return Switch(
            remote, nodes,
            new Command("pause", "Stop sending blocks to a node until it is resumed.") { length, reason }, parsed =>
            {
                if (parsed.GetValue(length) is not { } time)
                    return parsed.GetValue(reason) is null ? "" : throw new UsageException("--reason requires --for TIME.");
                return string.Create(CultureInfo.InvariantCulture, $"?seconds={time.TotalSeconds:F0}")
                    + (parsed.GetValue(reason) is { } text ? "&why=" + Uri.EscapeDataString(text) : "");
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

    /// <summary>Creates a command that acts on one node or on all nodes.</summary>
    /// <param name="needed">An option that is required when acting on all nodes, or null.</param>
    private static Command Switch(
        RemoteOptions remote, RemoteCommands<NodeReport> nodes, Command command, Func<ParseResult, string> query,
        Option? needed = null)
    {
        Argument<string> id = nodes.Id();
        id.Arity = ArgumentArity.ZeroOrOne;
        Option<bool> all = new("--all") { Description = "All nodes" };
        command.Arguments.Add(id);
        command.Options.Add(all);
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            string? node = parsed.GetValue(id);
            if (node is null != parsed.GetValue(all)) throw new UsageException("Specify either a node name or --all.");
            string suffix = $"/{command.Name}{query(parsed)}";
            if (node is not null)
            {
                await nodes.SendAsync(
                    client, HttpMethod.Post, $"/{Uri.EscapeDataString(node)}{suffix}", null, isJson, cancellationToken);
                return;
            }

            if (needed is not null && parsed.GetResult(needed) is null)
                throw new UsageException($"--all requires {needed.Name} TIME, because a fleet-wide pause must expire.");
            PageJson<NodeReport> page = await client.SendAsync<PageJson<NodeReport>>(
                HttpMethod.Post, "/v1/fleet" + suffix, null, cancellationToken);
            if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(page));
            else Print(page.Items);
        });
    }

    private static Command Add(RemoteOptions remote, RemoteCommands<NodeReport> nodes)
    {
        SyncModeOptions mode = new();
        Option<string?> driver = Flag.Of<string?>(
            "--driver", "opsync|op-supernode", "The client's only driver. With op-supernode, OpSync only monitors the client");
        Argument<string> name = new("name") { Description = "Node name: letters, digits, dots, dashes and underscores" };
        Option<string?> chain = RemoteChain.Option("the node's chain");
        Option<string?> engine = Flag.Of<string?>(
            "--engine", "URL", "Engine API of an execution client, for example http://10.0.0.21:8551", "--l2");
        Option<string?> secret = Flag.Of<string?>(
            "--jwt-secret", "FILE", "File with the JWT secret of the Engine API (64 hex digits)", "--l2.jwt-secret");
        Option<string?> rpc = Flag.Of<string?>(
            "--rpc", "URL", "Regular JSON-RPC URL of the client, used to check hardfork readiness");
        Option<string?> opNode = Flag.Of<string?>(
            "--op-node", "URL", "RPC of an op-node that runs with --rpc.enable-admin, for example http://10.0.0.22:9545");
        Option<bool> save = new("--save")
        {
            Description = "Write the node to the local configuration file instead of only storing it in the service",
        };
        Command command = new("add", "Add a node to keep at the tip, or change its settings.")
        {
            name, chain, engine, secret, rpc, opNode, driver, save,
        };
        mode.AddTo(command);
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            if (parsed.GetValue(engine) is null == parsed.GetValue(opNode) is null)
                throw new UsageException("Specify either --engine URL (an execution client) or --op-node URL.");
            if (parsed.GetValue(save) && client.ConfigFile is null)
            {
                throw new UsageException(
                    "--save needs the configuration file of the service. Run the command in its directory or set OPSYNC_CONFIG, "
                    + "and omit --gateway.");
            }

            JwtSecret? shared = null;
            if (parsed.GetValue(secret) is { } file && !TextFile.TryReadSecret(file, out shared, out string? error))
                throw new UsageException($"{file} {error}.");
            NodePostJson post = new()
            {
                Name = parsed.GetValue(name)!,
                Chain = parsed.GetValue(chain) ?? "",
                Engine = parsed.GetValue(engine),
                Rpc = parsed.GetValue(rpc),
                OpNode = parsed.GetValue(opNode),
                Driver = parsed.GetValue(driver),
                JwtSecret = shared is null ? null : Convert.ToHexStringLower(shared.Bytes),
                SyncMode = mode.Mode(parsed),
                SkipSyncStartCheck = mode.Skips(parsed) ?? false,
            };
            (NodeReport added, bool isRunning) = client.ConfigFile is not { } config ? (await StoreAsync(), true)
                : await new ConfigFileNodeEditor(client, config).AddAsync(
                    post, parsed.GetValue(secret), parsed.GetValue(save), StoreAsync, cancellationToken);

            // Wait for the node's first response, which shows whether its URL and secret are correct.
            for (int tries = 0; isRunning && tries < 6 && added.State == NodeState.Starting; tries++)
            {
                await Task.Delay(FirstResponseTimeout / 6, cancellationToken);
                added = await client.GetAsync<NodeReport>($"/v1/nodes/{post.Name}", cancellationToken);
            }

            if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(added));
            else Print([added]);

            async Task<NodeReport> StoreAsync()
            {
                string found = await RemoteChain.FindAsync(client, parsed.GetValue(chain), null, cancellationToken, chain.Name);
                return await client.PostAsync<NodeReport>("/v1/nodes", post with { Chain = found }, cancellationToken);
            }
        });
    }

    /// <summary>All nodes of a service.</summary>
    public static Task<IReadOnlyList<NodeReport>> AllAsync(GatewayClient client, CancellationToken cancellationToken) =>
        Of(new RemoteOptions()).AllAsync(client, null, cancellationToken);

    private static RemoteCommands<NodeReport> Of(RemoteOptions remote) =>
        new(remote, "node", "/v1/nodes", Print, nameOf: static n => n.Name);

    private static void Print(IReadOnlyList<NodeReport> nodes) =>
        TextTable.Print(NodeColumns.Sort(nodes, []), [.. NodeColumns.Of(static _ => null), NodeColumns.Note]);
}
