using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Kit;

/// <summary>
/// The recorded devnet chain, moved to the present because gossip rejects blocks that are older than a minute. Only timestamps
/// and hashes change. Above the recording, the content of its last block repeats.
/// </summary>
internal sealed class RetimedDevnet
{
    /// <param name="tip">The block that is due now.</param>
    public RetimedDevnet(ulong tip)
    {
        long shift = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - (long)DevnetChain.Spec.TimestampOf(tip);
        JsonObject rollup = JsonNode.Parse(DevnetChain.Rollup)!.AsObject();
        rollup["genesis"]!["l2_time"] = (long)DevnetChain.Spec.GenesisTime + shift;
        foreach ((string key, JsonNode? value) in rollup.ToArray())
        {
            bool isHardfork = key.EndsWith("_time", StringComparison.Ordinal) && (ulong)value! > DevnetChain.Spec.GenesisTime;
            if (isHardfork) rollup[key] = (long)value! + shift;
        }

        Assert.True(RollupConfig.TryRead(Encoding.UTF8.GetBytes(rollup.ToJsonString()), out ChainSpec? spec, out _));
        Spec = spec;
    }

    public ChainSpec Spec { get; }

    /// <summary>Returns the endless sequence of blocks from height 1.</summary>
    public IEnumerable<SampleBlock> Blocks()
    {
        PayloadResponseReader reader = new(Spec);
        Hash32 parent = Spec.Genesis.Hash;
        for (ulong number = 1; ; number++)
        {
            using JsonDocument recorded = JsonDocument.Parse(DevnetBlocks.Find($"0x{Math.Min(number, DevnetChain.Last):x}"));
            Assert.Null(PayloadJson.ReadBlock(
                recorded.RootElement, DevnetChain.Spec, out ExecutionPayload payload, out PayloadVersion version));
            payload.BlockNumber = number;
            payload.Timestamp = Spec.TimestampOf(number);
            payload.ParentHash = parent;
            payload.BlockHash = payload.ComputeBlockHash(version);
            parent = payload.BlockHash;
            byte[] ssz = payload.ToSsz(version);
            Assert.Equal(PayloadFault.None, reader.Read(PayloadResponse.Encode(ssz, version), number, out BlockInfo facts));
            yield return new SampleBlock(facts, ssz);
        }
    }
}
