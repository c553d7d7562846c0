using BenchmarkDotNet.Running;
using OpSync.Bench.Micro.Codec;
using OpSync.Bench.Micro.Feeding;
using OpSync.Bench.Micro.Fetching;
using OpSync.Bench.Micro.Noise;
using OpSync.Bench.Micro.Serving;
using OpSync.Bench.Micro.States;
using OpSync.Bench.Micro.Storage;

// The first argument selects a harness that prints its results within seconds. Anything else is passed to BenchmarkDotNet.
switch (args)
{
    case ["pipeline", .. string[] rest]:
        return PipelineRun.Run(rest);
    case ["rpc", .. string[] rest]:
        return BlockJsonRun.Run(rest);
    case ["noise", .. string[] rest]:
        return HandshakeRun.Run(rest);
    case ["storage", .. string[] rest]:
        return await StorageBench.Run(rest);
    case ["long-chain", .. string[] rest]:
        return await LongChainBench.Run(rest);
    case ["trie", .. string[] rest]:
        return await TrieBench.Run(rest);
    case ["serve", .. string[] rest]:
        return await ServeBench.Run(rest);
    case ["nodes", .. string[] rest]:
        return await NodeBench.Run(rest);
    case ["endpoint", .. string[] rest]:
        return await EndpointBench.Run(rest);
    case ["execution", .. string[] rest]:
        return await ExecutionBench.Run(rest);
    case ["provider", .. string[] rest]:
        return await ProviderRun.Run(rest);
    case ["states", .. string[] rest]:
        return await StateBench.Run(rest);
    default:
        BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args);
        return 0;
}
