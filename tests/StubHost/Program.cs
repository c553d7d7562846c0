using System.Net;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.SimulationKit.Nodes;
using OpSync.TestKit;

namespace OpSync.StubHost;

/// <summary>Runs a test double as a process, for tests in containers.</summary>
internal static class Program
{
    private const int EnginePort = 8551;
    private const int RpcPort = 8545;

    private static async Task<int> Main(string[] arguments)
    {
        await (arguments switch
        {
            ["sequencer", var address, var directory] => RunSequencerAsync(IPAddress.Parse(address), directory),
            ["client", var rollup, var jwtSecret] => RunClientAsync(rollup, jwtSecret),
            _ => Console.Error.WriteLineAsync("Usage: sequencer ADDRESS DIRECTORY | client ROLLUP_FILE JWT_SECRET"),
        });

        // A stub runs until it is killed.
        return 1;
    }

    /// <summary>Runs a chain, and writes its rollup.json and then chain.json, its entry for a configuration file.</summary>
    private static async Task RunSequencerAsync(IPAddress address, string directory)
    {
        await using LiveChain chain = await LiveChain.StartAsync(directory, blockMilliseconds: 2_000, address: address);
        await using ScriptedEngine rpc = chain.Client.OpenRpcPort(new IPEndPoint(address, RpcPort));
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
        byte[] json = await File.ReadAllBytesAsync(rollup);
        if (!RollupConfig.TryRead(json, out ChainSpec? chain, out string? error)) throw new InvalidDataException(error);
        IPEndPoint enginePort = new(IPAddress.Any, EnginePort);
        await using ScriptedEngine engine = new(chain, kind: ClientKind.Reth, endPoint: enginePort);
        Convert.FromHexString(jwtSecret).CopyTo(engine.JwtSecret, 0);
        await using ScriptedEngine rpc = engine.OpenRpcPort(new IPEndPoint(IPAddress.Any, RpcPort));
        await Task.Delay(Timeout.Infinite);
    }
}
