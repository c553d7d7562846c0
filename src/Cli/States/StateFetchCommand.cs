using System.CommandLine;
using OpSync.Cli.Arguments;
using OpSync.Cli.Blocks;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Cli.Sync;
using OpSync.Codec.Primitives;
using OpSync.Contracts.StateSync;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Storage;

namespace OpSync.Cli.States;

/// <c>opsync state fetch</c>: downloads the state of a block and verifies it against the state root.
internal static class StateFetchCommand
{
    private const string Safe = "safe";

    public static Command Create(StoreOptions stores)
    {
        Option<string> block = new("--block")
        {
            Description = "Stored block whose state to fetch; with --gateway, 'safe' is also accepted",
            HelpName = "NUMBER:HASH",
            Required = true,
        };
        Option<string[]> peers = Flag.Of<string[]>(
            "--peer", "MULTIADDR", "OpSync service to fetch from, with its peer id; previously used peers are included");
        RpcEndpointOptions endpoints = new("Execution client that stores its state by hash and supports debug_dbGet");
        Option<double> timeout = Flag.Of<double>(
            "--timeout", "S", "Timeout in seconds (exit code 3); default: stop after a minute without progress");
        RemoteOptions remote = new(hasLocalMode: true);
        Command command = new("fetch", "Fetch the state of a block from other services, verified by its state root.")
        {
            block, peers, timeout,
        };
        endpoints.AddTo(command);
        remote.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await Task.Yield();   // the command must have started before a signal arrives, or the signal just kills it
            string text = parsed.GetValue(block)!;
            BlockId? wanted = text == Safe ? null : ValueParser.Block(block.Name, text);
            string[] addresses = ValueParser.Items(parsed.GetValue(peers));
            bool json = parsed.GetValue(stores.Json);
            if (remote.IsGiven(parsed, [.. stores.Local, .. endpoints.All]))
            {
                if (endpoints.AnyIn(parsed))
                {
                    throw new UsageException(
                        "--endpoint cannot be used with --gateway. Set a service's endpoints in its configuration.");
                }

                double timeoutSeconds = RemoteSync.CheckTimeout(parsed.GetValue(timeout));
                using GatewayClient client = remote.Connect(parsed, timeoutSeconds);
                string chain = await stores.FindChainAsync(parsed, client, cancellationToken);
                await RemoteSync.AddPeersAsync(client, chain, addresses, cancellationToken);
                return await WatchAsync(client, chain, wanted?.ToString() ?? Safe, timeoutSeconds, json, cancellationToken);
            }

            if (wanted is null)
                throw new UsageException($"--block {Safe} needs --gateway URL: a running service knows the safe block.");
            SyncPlan plan = endpoints.Complete(SyncCommand.MakePlan(
                0, null, wanted, [.. addresses.Select(static p => NamedPeer.Read("--peer", p))],
                peerRate: null, parsed.GetValue(timeout)), parsed);
            ChainLocation location = stores.FindSite(parsed);
            await using DataDirectory store = location.OpenWriter();
            using PeerIdentity identity = IdentityFile.LoadOrCreate(Path.Combine(location.Directory, IdentityFile.DefaultName));
            using LiveLine live = new();
            StateReport report = await new SyncSession(location.Chain, store, identity, plan).FetchStateAsync(
                wanted.Value, r => ShowProgress(r, live), cancellationToken);
            live.Clear();
            return StatePrinter.Print(report, json);
        });
        return command;
    }

    /// <summary>Starts the download in a running service and waits until it ends or the timeout expires.</summary>
    private static async Task<int> WatchAsync(
        GatewayClient client, string chain, string block, double timeout, bool json, CancellationToken cancellationToken)
    {
        string path = $"/v1/chains/{Uri.EscapeDataString(chain)}/states";
        StatePostJson post = new() { Block = block };
        StateReport state = await client.BeginAsync<StateReport>(HttpMethod.Post, path, post, cancellationToken);
        state = await RemoteSync.WaitAsync(
            client, $"{path}/{state.Hash}", state, static s => s.State == StateSyncState.Running,
            ShowProgress, timeout, cancellationToken);
        if (state.State == StateSyncState.Running)
        {
            Terminal.WriteError(
                $"The fetch continues at {client.Address}. To see its progress, run the same command or 'opsync status'.");
        }

        return StatePrinter.Print(state, json);
    }

    private static void ShowProgress(StateReport state, LiveLine live)
    {
        live.Explain(state.Note);
        live.Show(StatePrinter.Describe(state));
    }
}
