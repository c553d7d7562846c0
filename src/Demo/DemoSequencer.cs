using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Silo.Serving;
using OpSync.Storage;
using OpSync.Storage.Sqlite;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>Produces blocks at the block time, serves them, and gossips them signed.</summary>
public static class DemoSequencer
{
    /// <summary>Number of blocks gossiped before withholding starts.</summary>
    private const ulong GossipedFirst = 8;

    private const int BatchMax = 512;

    /// <summary>Runs until the parent process closes stdin.</summary>
    /// <param name="rollup">Path to write the rollup config to.</param>
    /// <param name="options">The chain, without its genesis time. With a split, the earlier rollup config must exist.</param>
    /// <param name="past">Number of blocks that exist at startup.</param>
    /// <param name="withhold">
    /// Number of blocks not gossiped after the first 8. The number of the block that follows them is printed when it is gossiped.
    /// </param>
    /// <param name="servesFrom">The lowest block that peers can download.</param>
    public static async Task RunAsync(
        string rollup, string dataDir, SampleChainOptions options, ulong past, ulong withhold, ulong servesFrom,
        CancellationToken cancellationToken)
    {
        ulong milliseconds = options.BlockMilliseconds;
        ulong now = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        ulong genesis = now - (past * milliseconds / 1_000);
        if (options.SplitAt is not null && RollupConfig.TryRead(
            await File.ReadAllBytesAsync(rollup, cancellationToken), out ChainSpec? previous, out _))
        {
            genesis = previous.GenesisTime;
            past = (now - previous.GenesisTime) * 1_000 / milliseconds;
        }

        SampleChain chain = new(options with { GenesisTime = genesis });
        await File.WriteAllBytesAsync(rollup, RollupConfig.Write(chain.Spec), cancellationToken);
        await using DataDirectory directory = DataDirectory.OpenWriter(dataDir, ChainIdentity.Of(chain.Spec));
        SqliteBlockStore store = directory.Blocks;
        using SampleSequencer sequencer = new(chain.Spec.ChainId);
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using IEnumerator<SampleBlock> blocks = chain.Blocks(long.MaxValue).GetEnumerator();
        for (ulong written = 0; written < past;)
        {
            List<AppendItem> batch = [];
            for (; batch.Count < BatchMax && written < past && blocks.MoveNext(); written++)
                batch.Add(Sign(blocks.Current, sequencer));
            await store.AppendAsync(batch, cancellationToken);
        }

        IBlockStore served = servesFrom == 0 ? store : new DemoStore(store, DemoRole.Honest, chain.Spec, servesFrom);
        await using ServeNode node = await DemoPeer.ServeAsync(
            chain.Spec, served, inBulk: true, new AcceptAllGossipHandler(chain.Spec), cancellationToken);
        foreach (PayloadVersion version in BlockTopic.Versions)
            node.Gossip!.Subscribe(BlockTopic.Name(chain.Spec.ChainId, version));
        await Console.Out.WriteLineAsync($"{node.Addresses[0]} {sequencer.Address}", CancellationToken.None);
        await Console.Out.FlushAsync(CancellationToken.None);

        // Reading the console blocks its thread.
        _ = Task.Run(Console.In.ReadToEnd, CancellationToken.None).ContinueWith(_ => ended.Cancel(), TaskScheduler.Default);
        try
        {
            ulong sinceSubscribed = 0;   // blocks produced since the first subscriber
            while (blocks.MoveNext())
            {
                SampleBlock block = blocks.Current;
                BlockInfo facts = block.Facts;
                DateTimeOffset genesisTime = DateTimeOffset.FromUnixTimeSeconds((long)chain.Spec.GenesisTime);
                TimeSpan wait = genesisTime.AddMilliseconds(facts.Number * milliseconds) - TimeProvider.System.GetUtcNow();
                if (wait > TimeSpan.Zero) await Task.Delay(wait, ended.Token);
                await store.AppendAsync([Sign(block, sequencer)], ended.Token);
                string topic = BlockTopic.Name(chain.Spec.ChainId, facts.Version);
                if (sinceSubscribed > 0 || node.Gossip!.StatusOf(topic).Subscribers.Count > 0) sinceSubscribed++;
                if (sinceSubscribed > GossipedFirst && sinceSubscribed <= GossipedFirst + withhold) continue;
                await node.Gossip!.PublishAsync(topic, sequencer.ToMessage(block), ended.Token);
                if (withhold > 0 && sinceSubscribed == GossipedFirst + withhold + 1)
                    await Console.Out.WriteLineAsync(facts.Number.ToString(CultureInfo.InvariantCulture), CancellationToken.None);
            }
        }
        catch (OperationCanceledException)
        {
            // Shutdown was requested.
        }
    }

    internal static AppendItem Sign(SampleBlock block, SampleSequencer sequencer)
    {
        BlockInfo facts = block.Facts;
        StoredBlock stored = new(
            facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, block.ToWire(), sequencer.Sign(block.Ssz));
        return new AppendItem(stored, TrustRank.Signed);
    }

    /// <summary>Accepts every gossip message without validation.</summary>
    internal sealed class AcceptAllGossipHandler(ChainSpec chain) : IGossipHandler
    {
        public GossipId IdOf(string topic, ReadOnlySpan<byte> data)
        {
            Span<byte> id = stackalloc byte[GossipedBlockReader.IdSize];
            lock (this) _reader.WriteId(topic, data, id);
            return new GossipId(id);
        }

        private readonly GossipedBlockReader _reader = new(chain);

        public ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken) =>
            ValueTask.FromResult(GossipVerdict.Accept);

        public void Misbehaved(PeerId peer, GossipFault fault)
        {
        }
    }
}
