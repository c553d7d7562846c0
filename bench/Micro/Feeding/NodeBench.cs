using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Micro.Feeding;

/// <summary>
/// Measures how fast a silo syncs an instantly responding execution client to the tip, and the memory cost of many clients.
/// </summary>
internal static class NodeBench
{
    /// <summary>Number of blocks that arrive while all clients are at the tip.</summary>
    private const int NewBlocks = 100;

    public static async Task<int> Run(string[] args)
    {
        int count = args.Length > 0 ? int.Parse(args[0], CultureInfo.InvariantCulture) : 10_000;
        int nodes = args.Length > 1 ? int.Parse(args[1], CultureInfo.InvariantCulture) : 100;
        string directory = Directory.CreateTempSubdirectory("opsync-bench-").FullName;
        try
        {
            SampleChain chain = new(new SampleChainOptions());
            await using DataDirectory store = DataDirectory.OpenWriter(
                directory, ChainIdentity.Of(chain.Spec));
            StoredBlock[] blocks = [.. chain.Blocks((ulong)(count + NewBlocks)).Select(static b => new StoredBlock(
                b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, PayloadResponse.Encode(
                    b.Ssz, b.Facts.Version)))];
            foreach (StoredBlock[] some in blocks.Take(count).Chunk(256)) await AppendAsync(store, some);
            await MeasureAsync(chain.Spec, store, blocks, count, nodes);
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static async Task MeasureAsync(ChainSpec chain, DataDirectory store, StoredBlock[] blocks, int count, int nodes)
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains =
            [
                new ServedChain(chain, store.Blocks)
                {
                    Options = new() { Following = new FollowOptions { Signer = default(Address) } }
                }
            ],
            State = store.State,
            Identity = identity,
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        await GossipAsync(grains, chain, blocks[count - 1]);

        Dictionary<string, BlockId> byHash = blocks.ToDictionary(static b => b.Hash.ToString(), static b => b.Id);
        string tip = blocks[count - 1].Hash.ToString();
        TaskCompletionSource atTip = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using QuickEngine first = new(chain.ChainId, chain.Genesis, byHash);
        long began = 0;   // set at the first block; before it, the silo checks for another driver
        first.BlockGot = _ => Interlocked.CompareExchange(ref began, Stopwatch.GetTimestamp(), 0);
        first.HeadTold = head =>
        {
            if (head == tip) atTip.TrySetResult();
        };
        await ConfigureAsync(grains, chain, "first", first);
        await atTip.Task;
        double rate = count / Stopwatch.GetElapsedTime(began).TotalSeconds;
        Print($"to the tip: {rate:F0} blocks/s of {blocks.Average(static b => b.Wire.Length) / 1_000:F0} kB");

        long before = GC.GetTotalMemory(forceFullCollection: true);
        string last = blocks[^1].Hash.ToString();
        using CountdownEvent haveAll = new(nodes - 1);
        List<QuickEngine> others = [];
        for (int i = 1; i < nodes; i++)
        {
            others.Add(new QuickEngine(chain.ChainId, blocks[count - 1].Id, byHash));
            others[^1].HeadTold = head =>
            {
                if (head == last) haveAll.Signal();
            };
            await ConfigureAsync(grains, chain, $"node-{i}", others[^1]);
        }

        foreach (StoredBlock block in blocks.AsEnumerable().Skip(count))
        {
            await AppendAsync(store, [block]);
            await GossipAsync(grains, chain, block);
        }

        haveAll.Wait();
        long after = GC.GetTotalMemory(forceFullCollection: true);
        Print($"memory of {nodes - 1} more nodes: {(after - before) / 1e6:F1} MB of heap");
        await host.StopAsync();
        foreach (QuickEngine engine in others) engine.Dispose();
    }

    private static Task ConfigureAsync(IGrainFactory grains, ChainSpec chain, string name, QuickEngine engine) =>
        grains.GetNode(name).Configure(new NodeSetup { ChainId = chain.ChainId, Kind = NodeKind.Engine, Url = engine.Url });

    private static async Task AppendAsync(DataDirectory store, StoredBlock[] blocks) => await store.Blocks.AppendAsync(
        [.. blocks.Select(static b => new AppendItem(b, TrustRank.Signed))], CancellationToken.None);

    private static Task GossipAsync(IGrainFactory grains, ChainSpec chain, StoredBlock block) =>
        grains.GetHeads(chain.ChainId).ReportGossip(
        new GossipedBlocks(
            [new GossipedBlock(new L2BlockRef(block.Id, block.ParentHash, block.Timestamp, null, 0), true, true)], 1, "bench"));

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
