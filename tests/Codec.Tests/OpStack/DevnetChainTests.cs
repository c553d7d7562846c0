using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Bulk;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

/// <summary>A real chain from Bedrock to Lagoon, checked against op-node's and op-geth's responses.</summary>
public class DevnetChainTests
{
    [Fact]
    public void Every_block_from_genesis_to_Lagoon_is_accepted_and_links()
    {
        PayloadResponseReader reader = new(DevnetChain.Spec);
        Hash32 parent = DevnetChain.Spec.Genesis.Hash;
        HashSet<Fork> forks = [];
        ulong next = 1;
        foreach ((ulong number, byte[] response) in DevnetChain.Responses())
        {
            Assert.Equal(next++, number);
            Assert.Equal(PayloadFault.None, reader.Read(response, number, out BlockInfo facts));
            Assert.Equal(parent, facts.ParentHash);
            parent = facts.Hash;
            forks.Add(DevnetChain.Spec.ForkAt(facts.Timestamp));
        }

        Assert.Equal(DevnetChain.Last + 1, next);
        Assert.Equal(Fork.Lagoon, DevnetChain.Spec.ForkAt(DevnetChain.Spec.TimestampOf(450)));
        Assert.Equal(Fork.Karst, DevnetChain.Spec.ForkAt(DevnetChain.Spec.TimestampOf(449)));
        Assert.Equal(
            [
                Fork.Regolith, Fork.Delta, Fork.Ecotone, Fork.Fjord, Fork.Granite,
                Fork.Holocene, Fork.Isthmus, Fork.Jovian, Fork.Karst, Fork.Lagoon
            ],
            forks.Order());
    }

    [Fact]
    public void Every_base_fee_matches_the_value_computed_from_the_parent()
    {
        PayloadResponseReader reader = new(DevnetChain.Spec);
        UInt256? expected = null;
        foreach ((ulong number, byte[] response) in DevnetChain.Responses())
        {
            Assert.Equal(PayloadFault.None, reader.Read(response, number, out BlockInfo facts));
            Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView view));
            if (expected is { } fee)
                Assert.True(fee == view.BaseFeePerGas, $"Block {number} has the base fee {view.BaseFeePerGas}, not {fee}.");
            expected = NextBaseFee.After(view, DevnetChain.Spec);
        }
    }

    [Fact]
    public void Every_block_json_matches_op_geth_field_by_field()
    {
        PayloadResponseReader reader = new(DevnetChain.Spec);
        ArrayBufferWriter<byte> buffer = new();
        foreach (((ulong number, byte[] response), JsonObject expected) in DevnetChain.Responses().Zip(DevnetChain.Answers()))
        {
            Assert.Equal(PayloadFault.None, reader.Read(response, number, out BlockInfo facts));
            Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView view));
            buffer.ResetWrittenCount();
            Receipt[]? receipts = DevnetReceipts.Of((int)number);
            using (Utf8JsonWriter writer = new(buffer)) Assert.True(BlockJson.TryWriteFull(writer, view, receipts: receipts));

            // Only its receipt has a deposit's nonce.
            foreach (JsonNode? deposit in expected["transactions"]!.AsArray().Where(static t => (string?)t!["type"] == "0x7e"))
            {
                if (receipts is null) deposit!.AsObject().Remove("nonce");
            }

            JsonNode ours = JsonNode.Parse(buffer.WrittenSpan)!;
            Assert.True(
                JsonNode.DeepEquals(expected, ours),
                $"block {number}:\n{expected.ToJsonString()}\nis written as\n{ours.ToJsonString()}");
        }
    }

    [Fact]
    public void Blocks_and_headers_rebuilt_from_op_geth_json_match_those_from_op_node()
    {
        byte[] header = new byte[BlockHeaderView.SizeMax];
        PayloadResponseReader sent = new(DevnetChain.Spec), rebuilt = new(DevnetChain.Spec);
        foreach (((ulong number, byte[] response), JsonObject answer) in DevnetChain.Responses().Zip(DevnetChain.Answers()))
        {
            using JsonDocument json = JsonDocument.Parse(answer.ToJsonString());
            Assert.Null(PayloadJson.ReadUnchecked(json.RootElement, DevnetChain.Spec, out byte[]? wire));
            Assert.Equal(PayloadFault.None, sent.Read(response, number, out BlockInfo facts));
            Assert.Equal(PayloadFault.None, rebuilt.Read(wire!, number, out _));
            Assert.True(sent.Ssz.SequenceEqual(rebuilt.Ssz), $"Block {number} differs.");
            int length = BlockHeaderJson.Read(json.RootElement, DevnetChain.Spec, header);
            Assert.True(HeaderInfo.TryRead(header.AsSpan(0, length), out HeaderInfo read));
            Assert.Equal((facts.Hash, facts.ParentHash, facts.Timestamp), (read.Hash, read.ParentHash, read.Timestamp));
        }
    }

    [Fact]
    public void Isthmus_block_json_under_a_config_without_Isthmus_is_reported_as_a_rules_mismatch()
    {
        // The config lacks the Isthmus activation time.
        ChainSpec spec = DevnetChain.Spec;
        Assert.True(
            ForkSchedule.TryCreate(
                [.. Enumerable.Range(0, (int)Fork.Isthmus).Select(f => spec.Forks[(Fork)f])], out ForkSchedule? forks, out _));
        ChainSpec old = new(spec.ChainId, spec.Genesis, spec.GenesisTime, spec.L1Genesis, forks, new BlockTime(0, 2_000));
        using JsonDocument json = JsonDocument.Parse(DevnetChain.Answers().ElementAt(309).ToJsonString());
        Assert.Null(PayloadJson.ReadUnchecked(json.RootElement, old, out byte[]? wire));
        PayloadResponseReader reader = new(old);
        Assert.NotEqual(PayloadFault.None, reader.Read(wire!, 310, out _));
        Assert.NotNull(reader.FindRulesMismatch(wire!, 310));
    }
}
