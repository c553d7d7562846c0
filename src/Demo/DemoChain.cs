using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Demo;

/// <summary>Generates the chain that the demo peers serve.</summary>
public static class DemoChain
{
    private const int GroupBlocks = 256;
    private const long GroupBytes = 8 << 20;

    /// <param name="rollup">Path to write the rollup config to.</param>
    /// <returns>The latest block and the total size of all payloads.</returns>
    public static async Task<(BlockId Tip, long SszBytes)> WriteAsync(
        string rollup, string dataDir, int blocks, SampleChainOptions options, CancellationToken cancellationToken)
    {
        SampleChain chain = new(options);
        await File.WriteAllBytesAsync(rollup, RollupConfig.Write(chain.Spec), cancellationToken);
        await using DataDirectory store = DataDirectory.OpenWriter(dataDir, ChainIdentity.Of(chain.Spec));
        PayloadResponseReader reader = new(chain.Spec);
        List<AppendItem> group = [];
        long groupBytes = 0;
        long bytes = 0;
        BlockId tip = default;
        foreach (SampleBlock block in chain.Blocks((ulong)blocks))
        {
            BlockInfo facts = block.Facts;
            byte[] wire = block.ToWire();
            reader.Read(wire, facts.Number, out _);
            StoredBlock stored = new(
                facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, wire, Header: reader.Header.ToArray());
            group.Add(new AppendItem(stored, TrustRank.Configured));
            groupBytes = groupBytes + wire.Length;
            bytes = bytes + facts.SszLength;
            tip = facts.Id;
            if (group.Count < GroupBlocks && groupBytes < GroupBytes) continue;
            await store.Blocks.AppendAsync(group, cancellationToken);
            group.Clear();
            groupBytes = 0;
        }

        if (group.Count > 0) await store.Blocks.AppendAsync(group, cancellationToken);
        return (tip, bytes);
    }
}
