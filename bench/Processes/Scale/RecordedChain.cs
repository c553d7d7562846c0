using OpSync.Bench.Processes.ManyChains;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;

namespace OpSync.Bench.Processes.Scale;

/// <summary>A chain of <see cref="RecordedTransactions"/>. Small blocks follow large ones, so one peer serves both.</summary>
internal static class RecordedChain
{
    /// <summary>Stored size of a small block.</summary>
    private const int SmallBytes = 2_000;

    public static readonly BlockRange Large = new(1, 8_192);
    public static readonly BlockRange Small = Large.Next(40_960);

    public static Task<StoredChain> OpenAsync()
    {
        SampleChain sample = new(new SampleChainOptions { Profile = SampleProfile.Small });
        return StoredChain.OpenAsync($"recorded-{Large.Count}-{Small.Count}", sample.Spec, Generate(sample));
    }

    private static IEnumerable<SampleBlock> Generate(SampleChain sample)
    {
        Hash32 parent = sample.Spec.Genesis.Hash;
        foreach (SampleBlock block in sample.Blocks(Small.Last))
        {
            BlockInfo facts = block.Facts;
            ExecutionPayload payload = ExecutionPayload.From(RecentBlocks.Read(block));
            int storedBytes = Large.Contains(facts.Number) ? ScaleComparison.BlockBytes : SmallBytes;
            RecordedTransactions.Fill(payload, facts.Version, storedBytes);
            payload.ParentHash = parent;
            payload.BlockHash = payload.ComputeBlockHash(facts.Version);
            facts = facts with { Hash = payload.BlockHash, ParentHash = parent };
            yield return new SampleBlock(facts, payload.ToSsz(facts.Version));
            parent = payload.BlockHash;
        }
    }
}
