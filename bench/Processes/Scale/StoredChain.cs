using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.Scale;

/// <summary>A sample chain in a data directory, for peers to serve. Generating it is slow, so it stays in artifacts.</summary>
internal sealed record StoredChain(ChainSpec Spec, string DataDir)
{
    private const int GroupBlocks = 64;

    public static Task<StoredChain> OpenAsync(int blockBytes, ulong blocks)
    {
        SampleChain sample = new(new SampleChainOptions { BlockBytes = blockBytes });
        return OpenAsync($"{blocks}x{blockBytes}", sample.Spec, sample.Blocks(blocks));
    }

    /// <param name="blocks">Enumerated only if no chain of this name exists.</param>
    public static async Task<StoredChain> OpenAsync(string name, ChainSpec spec, IEnumerable<SampleBlock> blocks)
    {
        string directory = RepositoryRoot.Combine("artifacts", "scale", name);
        if (!Directory.Exists(directory))
        {
            // An interrupted run must not leave a directory that looks complete.
            PrintLine($"Generating {directory}");
            await WriteAsync(spec, blocks, $"{directory}.partial");
            Directory.Move($"{directory}.partial", directory);
        }

        return new StoredChain(spec, directory);
    }

    /// <summary>Returns the settings of a chain that can fetch these ranges from these peers.</summary>
    public async Task<JsonObject> ToSettingsAsync(string rollup, IEnumerable<BlockRange> ranges, IEnumerable<string> peers)
    {
        await using DataDirectory store = DataDirectory.OpenReader(DataDir, ChainIdentity.Of(Spec));
        JsonArray anchors = [];
        foreach (BlockRange range in ranges)
            anchors.Add((JsonNode)$"{range.Last}:{(await store.Blocks.GetCanonicalAsync(range.Last, default))?.Hash}");
        return new JsonObject
        {
            ["name"] = GatewayClient.OldChain,
            ["rollup"] = rollup,
            ["anchors"] = anchors,
            ["peers"] = string.Join(',', peers),
        };
    }

    private static async Task WriteAsync(ChainSpec spec, IEnumerable<SampleBlock> blocks, string directory)
    {
        await using DataDirectory store = DataDirectory.OpenWriter(directory, ChainIdentity.Of(spec));
        PayloadResponseReader reader = new(spec);
        foreach (AppendItem[] group in blocks.Select(ToItem).Chunk(GroupBlocks))
            await store.Blocks.AppendAsync(group, default);

        AppendItem ToItem(SampleBlock block)
        {
            BlockInfo facts = block.Facts;
            byte[] wire = block.ToWire();
            reader.Read(wire, facts.Number, out _);
            StoredBlock stored = new(
                facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, wire, Header: reader.Header.ToArray());
            return new AppendItem(stored, TrustRank.Configured);
        }
    }
}
