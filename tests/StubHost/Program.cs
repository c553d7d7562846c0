using System.Net;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.StubHost;

/// <summary>Runs a test double as a process, for tests in containers.</summary>
internal static class Program
{
    private const int EnginePort = 8551;
    private const int RpcPort = 8545;
    private const ulong BlockMilliseconds = 2_000;

    private static async Task<int> Main(string[] arguments)
    {
        await (arguments switch
        {
            ["sequencer", var address, var directory] => RunSequencerAsync(IPAddress.Parse(address), directory),
            ["client", var rollup, var jwtSecret] => RunClientAsync(rollup, jwtSecret),
            ["op-node", var rollup, .. var flags] => RunOpNodeAsync(rollup, flags),
            _ => Console.Error.WriteLineAsync(
                "Usage: sequencer ADDRESS DIRECTORY | client ROLLUP_FILE JWT_SECRET | op-node ROLLUP_FILE FLAG..."),
        });

        // A stub runs until it is killed.
        return 1;
    }

    /// <summary>Runs a chain, and writes its rollup.json and then chain.json, its entry for a configuration file.</summary>
    /// <remarks>If the file skip-gossip appears in the directory, it is deleted, and one block is not gossiped.</remarks>
    private static async Task RunSequencerAsync(IPAddress address, string directory)
    {
        await using LiveChain chain = await LiveChain.StartAsync(
            directory, blockMilliseconds: BlockMilliseconds, address: address);
        await using ScriptedEngine rpc = chain.Client.OpenRpcPort(new IPEndPoint(address, RpcPort));
        chain.IsGossiped = _ => !TryDelete(Path.Combine(directory, "skip-gossip"));
        var entry = new
        {
            rollup = Path.GetFileName(chain.Rollup),
            source = chain.SourceUrl,
            signer = chain.OpNode.Signer,
            peers = new[] { chain.OpNode.Address },
            endpoints = new[] { rpc.Url },
        };
        await File.WriteAllTextAsync(Path.Combine(directory, "chain.json"), JsonSerializer.Serialize(entry));
        await Task.Delay(Timeout.Infinite);
    }

    private static async Task RunClientAsync(string rollup, string jwtSecret)
    {
        ChainSpec chain = await ReadChainAsync(rollup);
        IPEndPoint enginePort = new(IPAddress.Any, EnginePort);
        await using ScriptedEngine engine = new(chain, kind: ClientKind.Reth, endPoint: enginePort);
        Convert.FromHexString(jwtSecret).CopyTo(engine.JwtSecret, 0);
        await using ScriptedEngine rpc = engine.OpenRpcPort(new IPEndPoint(IPAddress.Any, RpcPort));
        await Task.Delay(Timeout.Infinite);
    }

    /// <summary>Takes op-node's flags. An invalid log level makes it exit, which the Kubernetes guide uses as a crash.</summary>
    private static async Task RunOpNodeAsync(string rollup, string[] flags)
    {
        if (Environment.GetEnvironmentVariable("OP_NODE_LOG_LEVEL") is not (null or "debug" or "info" or "warn" or "error"))
        {
            await Console.Error.WriteLineAsync("Invalid OP_NODE_LOG_LEVEL.");
            return;
        }

        var values = flags.Select(static f => f.Split('=', 2)).ToDictionary(static f => f[0], static f => f[^1]);
        JwtSecret secret = new(Convert.FromHexString(await File.ReadAllTextAsync(values["--l2.jwt-secret"])));
        using StubOpNode opNode = new(await ReadChainAsync(rollup), new Uri(values["--l2"]), secret);
        await opNode.RunAsync(BlockMilliseconds);
    }

    private static async Task<ChainSpec> ReadChainAsync(string rollup)
    {
        byte[] json = await File.ReadAllBytesAsync(rollup);
        if (!RollupConfig.TryRead(json, out ChainSpec? chain, out string? error)) throw new InvalidDataException(error);
        return chain;
    }

    private static bool TryDelete(string file)
    {
        if (!File.Exists(file)) return false;
        File.Delete(file);
        return true;
    }
}
