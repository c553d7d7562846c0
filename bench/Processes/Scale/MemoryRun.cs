using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures the memory of one process while a stream makes it fetch small blocks, from block 1 upward.</summary>
internal static class MemoryRun
{
    /// <summary>Starts the lines that <see cref="StartupHook"/> prints.</summary>
    public const string HeapPrefix = "heap ";

    private const int BlockBytes = 2_000;
    private const int BudgetMib = 32;

    /// <summary>The heap that the manual's sizing gives this budget.</summary>
    private const long HeapMax = (BudgetMib + 200L) << 20;

    /// <param name="checkpoints">Numbers of streamed blocks after which memory is measured, in ascending order.</param>
    /// <param name="program">An executable that is not trimmed, because trimming removes startup hooks.</param>
    public static async Task RunAsync(ulong[] checkpoints, string program)
    {
        ulong last = checkpoints[^1];
        StoredChain chain = await StoredChain.OpenAsync(BlockBytes, last);
        using ServingPeers peer = new();
        await peer.StartAsync(program, chain, count: 1);
        await using DataDirectory blocks = DataDirectory.OpenReader(chain.DataDir, ChainIdentity.Of(chain.Spec));
        await using RpcEndpoint source = new(chain.Spec.ChainId, key => FindJson(chain.Spec, blocks.Blocks, key, last));
        JsonObject settings = await chain.ToSettingsAsync(peer.Rollup, [], peer.Addresses);
        settings.Remove("anchors");
        settings["source"] = $"{source.Url}";
        settings["sourceKind"] = "execution";
        settings["follow"] = new JsonObject { ["finality"] = "source" };
        settings["receipts"] = "none";
        using SingleProcess opsync = new(
            program, settings, ["--set", $"memoryBudgetMib={BudgetMib}"],
            [("DOTNET_STARTUP_HOOKS", ChildProcess.Benchmark), ("DOTNET_GCHeapHardLimit", $"{HeapMax:x}")]);
        await opsync.WaitForStartAsync();
        await PrintAsync(opsync.Process, blocks: 0, TimeSpan.Zero);

        Stopwatch time = Stopwatch.StartNew();
        using SszStream stream = await opsync.Gateway.FollowAsync(GatewayClient.OldChain, from: 1);
        stream.BlockBytes = BlockBytes;
        foreach (ulong checkpoint in checkpoints)
        {
            while (stream.Next <= checkpoint)
            {
                stream.RenewTimeout();
                await stream.ReadBlockAsync();
            }

            await PrintAsync(opsync.Process, checkpoint, time.Elapsed);
        }
    }

    private static async Task PrintAsync(ChildProcess opsync, ulong blocks, TimeSpan elapsed)
    {
        (long resident, long peak) = opsync.Memory;
        await opsync.Input.WriteLineAsync();
        string line;
        do
        {
            line = await opsync.Output.ReadLineAsync().WaitAsync(MeasuredProcess.PhaseTimeout)
                ?? throw new IOException("OpSync exited.");
        }
        while (!line.StartsWith(HeapPrefix, StringComparison.Ordinal));

        double heap = long.Parse(line[HeapPrefix.Length..]) / (double)(1 << 20);
        PrintLine($"{blocks,9:N0} blocks, {elapsed.TotalSeconds:F0} s: heap {heap:F1} MiB, RSS {resident} MiB, peak {peak} MiB");
    }

    /// <summary>Returns a block by its hexadecimal number, or null. Any tag means the last block.</summary>
    private static byte[]? FindJson(ChainSpec spec, IBlockStore store, string key, ulong last)
    {
        if (key.Length > 2 + (2 * sizeof(ulong))) return null;   // a hash
        ulong number = key is ['0', 'x', ..] ? Convert.ToUInt64(key, 16) : last;
        if (store.GetAsync(number, TrustRank.Configured, default).AsTask().GetAwaiter().GetResult() is not { } block) return null;
        PayloadResponseReader reader = new(spec);
        reader.Read(block.Wire.Span, number, out BlockInfo facts);
        return RecentBlocks.ToJson(new SampleBlock(facts, reader.Ssz.ToArray()));
    }
}
