using System.CommandLine;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Cli.Server;
using OpSync.Devp2p.Eth;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.Storage;

namespace OpSync.Cli.Blocks;

/// <c>opsync serve</c>: serves stored blocks until stopped.
internal static class ServeCommand
{
    public static Command Create()
    {
        Option<string?> network = CommonOptions.Network();
        Option<string?> rollup = CommonOptions.Rollup();
        Option<string> dataDir = CommonOptions.DataDir();
        Option<string[]> listen = new("--listen")
        {
            Description = "Address to listen on; port 0 selects a free port",
            HelpName = "MULTIADDR",
            DefaultValueFactory = _ => ["/ip4/0.0.0.0/tcp/9223"]
        };
        Option<string?> key = new("--key")
        {
            Description = "P2P identity key; default: the data directory's key, generated on first use",
            HelpName = "FILE"
        };
        Option<double?> rate = new("--serve-rate")
        {
            Description = "Rate limit in blocks per second per peer; the total limit is 20 times this value",
            HelpName = "R"
        };
        Option<string?> genesis = Flag.Of<string?>("--genesis", "FILE",
            "genesis.json of any Ethereum chain, to serve its execution clients from --blocks instead of a data directory");
        Option<string?> blocks = Flag.Of<string?>(
            "--blocks", "FILE", "RLP blocks of the --genesis chain, as written by 'geth export'");
        Option<bool> verbose = new("--verbose") { Description = "Log to stderr" };
        Command command = new(
            "serve",
            "Serve stored blocks to peers and execution clients until SIGTERM; can share a data directory with a writer.")
        {
            network, rollup, dataDir, listen, key, rate, genesis, blocks, verbose,
        };
        command.SetServerAction(async (parsed, cancellationToken) =>
        {
            await Task.Yield();   // the command must have started before a signal arrives, or the signal just kills it
            List<Multiaddr> addresses =
                [.. ValueParser.Items(parsed.GetValue(listen)).Select(static t => ValueParser.ListenAddress(t))];
            if (parsed.GetValue(genesis) is { } genesisFile)
            {
                await ServeFileAsync(
                    genesisFile, parsed.GetValue(blocks), parsed.GetValue(key), addresses, parsed.GetValue(verbose),
                    cancellationToken);
                return ExitCode.Done;
            }

            ServeOptions options = RateSettings.ServeOptions(parsed.GetValue(rate));
            ChainLocation location =
                ChainLocation.Find(parsed.GetValue(dataDir), parsed.GetValue(network), parsed.GetValue(rollup));
            await using DataDirectory store = location.OpenReader();
            using PeerIdentity identity = parsed.GetValue(key) is { } file
                ? IdentityFile.Load(file)
                : IdentityFile.LoadOrCreate(Path.Combine(location.Directory, IdentityFile.DefaultName));
            using StderrLoggerProvider logs = new(parsed.GetValue(verbose) ? LogLevel.Information : LogLevel.Error);
            ChainRegistry chains = new([new ServedChain(location.Chain, store.Blocks) { Tries = StateTries.In(store) }]);
            ServeNode node = await ServeNode.StartAsync(
                chains, identity, addresses, options, new SwarmOptions(),
                TimeProvider.System, logs.CreateLogger("serve"), cancellationToken);
            await using (node)
            {
                foreach (Multiaddr address in node.Addresses)
                    await Console.Out.WriteLineAsync(address.ToString(), CancellationToken.None);
                if (node.Enode is { } enode) await Console.Out.WriteLineAsync(enode, CancellationToken.None);
                await Console.Out.FlushAsync(CancellationToken.None);
                await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            Terminal.WriteError(
                $"Stopped: {Plural.Of(node.Served, "block")} served, {Plural.Of(node.Refused, "request")} refused.");
            return ExitCode.Done;
        });
        return command;
    }

    /// <summary>Serves a chain from a file. It does not have to be an OP Stack chain.</summary>
    private static async Task ServeFileAsync(
        string genesisFile, string? blocksFile, string? key, List<Multiaddr> listen, bool isVerbose,
        CancellationToken cancellationToken)
    {
        GenesisFile genesis;
        ChainFile blocks;
        try
        {
            genesis = GenesisFile.Read(genesisFile);
            blocks = blocksFile is null
                ? ChainFile.Read(default(ReadOnlyMemory<byte>), genesis) : ChainFile.Read(blocksFile, genesis);
        }
        catch (InvalidDataException e)
        {
            throw new UsageException(e.Message);
        }

        using PeerIdentity identity = key is null ? PeerIdentity.Create(KeyType.Secp256k1) : IdentityFile.Load(key);
        using StderrLoggerProvider logs = new(isVerbose ? LogLevel.Information : LogLevel.Error);
        await using ChainFileNode node = await ChainFileNode.StartAsync(
            genesis.Chain, blocks, identity, listen, TimeProvider.System, logs.CreateLogger("serve"), cancellationToken);
        await Console.Out.WriteLineAsync($"{node.Enode}\n{node.Record}", CancellationToken.None);
        await Console.Out.FlushAsync(CancellationToken.None);
        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
