using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Nodes;

/// <summary><c>opsync nodes add</c>: adds a node, or changes the settings that the command line specifies.</summary>
internal static class NodeAddCommand
{
    public const string UrlRequired =
        "Specify either --engine URL (an execution client) or --op-node URL, or --rpc URL with --driver observe.";

    private const int PollsMax = 6;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The service caches its health status for this long.</summary>
    private static readonly TimeSpan HealthAgeMax = TimeSpan.FromSeconds(1);

    public static Command Create(RemoteOptions remote)
    {
        SyncModeOptions mode = new();
        Option<string?> driver = Flag.Of<string?>(
            "--driver", "observe|any|opsync|op-supernode",
            "OpSync only monitors (observe, op-supernode), is the fallback (any), or is the only driver (opsync)");
        Option<string?> head = Flag.Of<string?>(
            "--head", "HEAD", "Head that the client follows: latest, safe, finalized, or a delay such as 1h");
        Argument<string> name = new("name") { Description = "Node name: letters, digits, dots, dashes and underscores" };
        Option<string?> chain = RemoteChain.Option("the node's chain");
        Option<string?> engine = Flag.Of<string?>(
            "--engine", "URL", "Engine API of an execution client, for example http://10.0.0.21:8551", "--l2");
        Option<string?> secret = Flag.Of<string?>(
            "--jwt-secret", "FILE", "File with the JWT secret of the Engine API (64 hex digits)", "--l2.jwt-secret");
        Option<string?> rpc = Flag.Of<string?>(
            "--rpc", "URL", "Regular JSON-RPC URL of the client, for health and hardfork checks; enough to observe it");
        Option<string?> opNode = Flag.Of<string?>(
            "--op-node", "URL", "RPC of an op-node that runs with --rpc.enable-admin, for example http://10.0.0.22:9545");
        Option<bool> save = new("--save")
        {
            Description = "Write the node to the local configuration file instead of only storing it in the service",
        };
        Command command = new("add", "Add a node to keep at the tip, or change only the given settings.")
        {
            name, chain, engine, secret, rpc, opNode, driver, head, save,
        };
        mode.AddTo(command);
        return command.WithRemoteAction(remote, async (parsed, client, isJson, cancellationToken) =>
        {
            if (parsed.GetValue(engine) is not null && parsed.GetValue(opNode) is not null) throw new UsageException(UrlRequired);
            if (parsed.GetValue(save) && client.ConfigFile is null)
            {
                throw new UsageException(
                    "--save needs the configuration file of the service. Run the command in its directory or set OPSYNC_CONFIG, "
                    + "and omit --gateway.");
            }

            JwtSecret? shared = null;
            if (parsed.GetValue(secret) is { } file && !TextFile.TryReadSecret(file, out shared, out string? error))
                throw new UsageException($"{file} {error}.");
            NodeEditJson edit = new()
            {
                Chain = parsed.GetValue(chain),
                Engine = parsed.GetValue(engine),
                Rpc = parsed.GetValue(rpc),
                OpNode = parsed.GetValue(opNode),
                Driver = parsed.GetValue(driver),
                Head = parsed.GetValue(head),
                JwtSecret = shared is null ? null : Convert.ToHexStringLower(shared.Bytes),
                SyncMode = mode.Mode(parsed),
                SkipSyncStartCheck = mode.Skips(parsed),
            };
            string node = parsed.GetValue(name)!;
            (NodeReport added, bool isRunning) = client.ConfigFile is not { } config
                ? (await StoreAsync(client, node, edit, cancellationToken), true)
                : await new ConfigFileNodeEditor(client, config).AddAsync(
                    node, edit, parsed.GetValue(secret), parsed.GetValue(save), cancellationToken);
            if (isRunning) added = await AwaitFirstResponseAsync(client, added, cancellationToken);
            WarnIfStillObserved(added, edit);
            if (isRunning && edit.Driver == NodeSetup.SoleDriver) await ShowGossipNoticeAsync(client, added, cancellationToken);
            if (isJson) await Console.Out.WriteLineAsync(GatewayClient.ToJson(added), CancellationToken.None);
            else NodesCommand.Print([added]);
        });
    }

    /// <summary>Changes or adds a node through the API.</summary>
    public static async Task<NodeReport> StoreAsync(
        GatewayClient client, string name, NodeEditJson edit, CancellationToken cancellationToken)
    {
        string path = NodesCommand.PathOf(name);
        if (NodeGrainKey.IsValidName(name) && await client.FindAsync<NodeReport>(path, cancellationToken) is { } existing)
        {
            try
            {
                return await client.SendAsync<NodeReport>(HttpMethod.Patch, path, edit, cancellationToken);
            }
            catch (RemoteException e) when (e is { IsNotFound: true, IsUsage: false })
            {
                CheckReplacement(existing, edit);
            }
        }

        if (edit is { Engine: null, OpNode: null, Rpc: null })
            throw new UsageException($"There is no node '{name}' yet. {UrlRequired}");
        string chain = await RemoteChain.FindAsync(client, edit.Chain, null, cancellationToken, "--chain");
        NodePostJson post = edit.ApplyTo(new NodePostJson { Name = name, Chain = chain });
        return await client.PostAsync<NodeReport>("/v1/nodes", post, cancellationToken);
    }

    private static void WarnIfStillObserved(NodeReport node, NodeEditJson edit)
    {
        if (!node.IsObserved || edit.Driver is null or NodeSetup.Observe) return;
        Terminal.WriteError(
            $"Node '{node.Name}' is still only observed, because the service has the setting 'observe'. Remove that setting"
            + (node.IsConfigured ? "." : ", and repeat this command."));
    }

    /// <summary>Shows whether a node that has just lost its op-node depends on a single gossip peer.</summary>
    private static async Task ShowGossipNoticeAsync(GatewayClient client, NodeReport node, CancellationToken cancellationToken)
    {
        await Task.Delay(HealthAgeMax, cancellationToken);
        try
        {
            StatusJson status = await client.GetAsync<StatusJson>("/v1/status", cancellationToken);
            Incident? notice = Array.Find(
                status.Verdict?.Troubles ?? [], i => i.Code == Conditions.GossipSinglePeer.Code && i.ChainId == node.ChainId);
            if (notice is not null) Terminal.WriteError(Terminal.Clean($"{notice.Text} {notice.Advice}"));
        }
        catch (RemoteException)
        {
            // The node is saved, so the command has succeeded. 'opsync status' shows the notice too.
        }
    }

    /// <summary>Rejects an edit that would erase the URL or JWT secret of a node whose stored settings cannot be read.</summary>
    private static void CheckReplacement(NodeReport node, NodeEditJson edit)
    {
        if (node.IsConfigured) throw new CommandFailedException("This node is defined in the configuration. Change it there.");
        Terminal.WriteError($"The service can only replace all settings of '{node.Name}', because it cannot decrypt them.");
        if (edit is { OpNode: not null } or { Engine: not null, JwtSecret: not null }) return;
        if (node.Kind == NodeKind.OpNode && edit.Engine is not null) return;   // it becomes another kind of node
        string required = node.Kind == NodeKind.OpNode ? "--op-node" : "--engine, --jwt-secret";
        throw new UsageException($"Nothing was changed. Repeat {required} and all other settings, or remove the node first.");
    }

    /// <summary>Waits for the node's first response, which shows whether its URL and secret are correct.</summary>
    private static async Task<NodeReport> AwaitFirstResponseAsync(
        GatewayClient client, NodeReport node, CancellationToken cancellationToken)
    {
        for (int polls = 0; polls < PollsMax && node.State == NodeState.Starting; polls++)
        {
            await Task.Delay(PollInterval, cancellationToken);
            node = await client.GetAsync<NodeReport>(NodesCommand.PathOf(node.Name), cancellationToken);
        }

        if (DescribeResult(node) is { } result) Terminal.WriteError($"{result} See 'opsync nodes show {node.Name}'.");
        return node;
    }

    /// <summary>Explains the state of a node that was just saved; null if it needs no explanation.</summary>
    internal static string? DescribeResult(NodeReport node) => node.State switch
    {
        NodeState.Starting when node.Head is not null => "The settings are saved, and the node responds.",
        NodeState.Starting => "The settings are saved. OpSync is connecting to the node.",
        NodeState.Unreachable => "The settings are saved, but the node is unreachable.",
        NodeState.Refusing or NodeState.Stopped => "The settings are saved, but OpSync cannot sync the node.",
        _ => null,
    };
}
