using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;

namespace OpSync.Bench.Gossip.ManyChains;

/// <summary>A live chain with its stub clients. Its source reports new safe and finalized heads with every block.</summary>
internal sealed class DrivenChain(LiveChain live, QuickEngine[] clients) : IAsyncDisposable
{
    private const int Clients = 3;

    /// <summary>The source's finalized head is 10 blocks behind, and a poll and the proof take a few more.</summary>
    private const ulong FinalityLagMax = 20;

    public ulong Head => live.Head;

    public bool IsAtTip => clients.All(c => c.Head.Number + 2 >= Head);

    public bool IsFinalizing => clients.All(c => c.Finalized > 0 && c.Finalized + FinalityLagMax >= Head);

    public static async Task<DrivenChain> StartAsync(string directory, int index, int blockSeconds)
    {
        // A short history lets finality start soon. The chains' blocks are due in different seconds.
        const int past = 12;
        long now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        SampleChain sample = new(new SampleChainOptions
        {
            ChainId = SampleChainOptions.DefaultChainId + (ulong)index,
            Seed = 1 + (ulong)index,
            BlockBytes = 30_000 + (10_000 * (index % 8)),
            GenesisTime = (ulong)(now - (now % blockSeconds) - (past * blockSeconds) - (index % blockSeconds)),
            BlockMilliseconds = 1_000 * (ulong)blockSeconds,
        });
        ConcurrentDictionary<string, BlockId> blocks = new();
        string own = Directory.CreateDirectory(Path.Combine(directory, $"chain-{index}")).FullName;
        LiveChain live = await LiveChain.StartAsync(own, sample.Spec, sample.Blocks(long.MaxValue).Select(Record), past);
        BlockId head = blocks.Values.MaxBy(static b => b.Number);
        return new DrivenChain(
            live, [.. Enumerable.Range(0, Clients).Select(_ => new QuickEngine(sample.Spec.ChainId, head, blocks))]);

        SampleBlock Record(SampleBlock block)
        {
            blocks[block.Facts.Hash.ToString()] = block.Facts.Id;
            return block;
        }
    }

    public JsonNode ToChainSettings() => new JsonObject
    {
        ["rollup"] = live.Rollup,
        ["signer"] = live.OpNode.Signer,
        ["peers"] = new JsonArray(live.OpNode.Address),
        ["source"] = $"{live.SourceUrl}",
        ["endpoints"] = new JsonArray($"{live.Rpc.Url}"),
        ["receipts"] = "none",   // the stub clients have none
    };

    public IEnumerable<JsonNode> ToNodeSettings(string jwtSecret) => clients.Select((client, index) => new JsonObject
    {
        ["name"] = $"client-{live.Spec.ChainId}-{index}",
        ["chain"] = $"{live.Spec.ChainId}",
        ["engine"] = client.Url,
        ["jwtSecret"] = jwtSecret,
        ["driver"] = "opsync",
    });

    public ValueTask DisposeAsync()
    {
        foreach (QuickEngine client in clients) client.Dispose();
        return live.DisposeAsync();
    }
}
