using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Bulk;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.Devp2p.Eth;
using OpSync.Modules.Fleet.Payloads;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Fleet.Payloads;

/// <summary>Passes a block of every hardfork through each format, so that a new hardfork cannot be missing from one.</summary>
public sealed class HardforkTests
{
    /// <summary>Fields that are not hashed, are zero in the sample, or cannot be cleared.</summary>
    private static readonly string[] ExemptFields =
    [
        nameof(ExecutionPayload.BlockHash), nameof(ExecutionPayload.ExcessBlobGas), nameof(ExecutionPayload.FeeRecipient),
        nameof(ExecutionPayload.LogsBloom),
    ];

    public static TheoryData<Fork> Forks => [.. Enum.GetValues<Fork>()];

    public static TheoryData<string> Fields =>
    [
        .. typeof(ExecutionPayload).GetProperties().Where(static p => p.CanWrite).Select(static p => p.Name).Except(ExemptFields),
    ];

    /// <summary>The round trips below cannot detect a missing field that is zero in the sample, or that is not hashed.</summary>
    [Theory]
    [MemberData(nameof(Fields))]
    public void Clearing_a_field_of_the_latest_sample_changes_its_hash(string field)
    {
        (_, SampleBlock block) = Sample(Enum.GetValues<Fork>()[^1]);
        ExecutionPayload payload = ExecutionPayload.From(View(block));
        Assert.Equal(block.Facts.Hash, payload.ComputeBlockHash(block.Facts.Version));

        typeof(ExecutionPayload).GetProperty(field)!.SetValue(payload, null);

        Assert.NotEqual(block.Facts.Hash, payload.ComputeBlockHash(block.Facts.Version));
    }

    [Fact]
    public void Every_payload_version_has_a_hardfork_and_a_gossip_topic() =>
        Assert.Equal(BlockTopic.Versions, Enum.GetValues<Fork>().Select(PayloadVersions.Of).Distinct());

    [Theory]
    [MemberData(nameof(Forks))]
    public void Activation_time_round_trips_through_the_rollup_config(Fork fork)
    {
        (ChainSpec chain, _) = Sample(fork);

        Assert.True(RollupConfig.TryRead(RollupConfig.Write(chain), out ChainSpec? read, out string? error), error);
        Assert.Equal(chain.Forks, read.Forks);
    }

    [Theory]
    [MemberData(nameof(Forks))]
    public void Block_round_trips_through_gossip_and_SSZ(Fork fork)
    {
        (ChainSpec chain, SampleBlock block) = Sample(fork);
        using SampleSequencer sequencer = new(chain.ChainId);
        GossipedBlockReader reader = new(chain);

        GossipRule rule = reader.Read(
            sequencer.ToMessage(block), block.Facts.Version, new(sequencer.Address), (long)block.Facts.Timestamp, out _, out _);

        Assert.Equal(GossipRule.None, rule);
        Assert.Equal(block.ToWire(), reader.ToWire());
        Assert.Equal(block.Ssz, ExecutionPayload.From(View(block)).ToSsz(block.Facts.Version));
    }

    [Theory]
    [MemberData(nameof(Forks))]
    public void Header_round_trips_through_RLP_and_JSON(Fork fork)
    {
        (ChainSpec chain, SampleBlock block) = Sample(fork);
        PayloadResponseReader reader = new(chain);
        Assert.Equal(PayloadFault.None, reader.Read(block.ToWire(), block.Facts.Number, out _));
        byte[] fromJson = new byte[BlockHeaderView.SizeMax];

        int length = BlockHeaderJson.Read(Json(writer => BlockJson.WriteWithHashes(writer, View(block))), chain, fromJson);

        Assert.Equal(reader.Header.ToArray(), fromJson[..length]);
        Assert.True(HeaderRlp.TryRead(reader.Header, out BlockHeaderView header));
        Assert.Equal(block.Facts.Version, header.Version);
        Assert.True(HeaderInfo.TryRead(reader.Header, out HeaderInfo info));
        Assert.False(info.HasUnknownForkFields);
    }

    [Theory]
    [MemberData(nameof(Forks))]
    public void Block_round_trips_through_the_JSON_of_an_RPC_endpoint(Fork fork)
    {
        (ChainSpec chain, SampleBlock block) = Sample(fork);
        JsonElement json = Json(writer => BlockJson.TryWriteFull(writer, View(block)));

        Assert.Null(PayloadJson.ReadBlock(json, chain, out ExecutionPayload payload, out PayloadVersion version));
        Assert.Equal(block.Ssz, payload.ToSsz(version));
    }

    [Theory]
    [MemberData(nameof(Forks))]
    public void Calls_to_clients_and_op_nodes_carry_the_whole_block(Fork fork)
    {
        (ChainSpec chain, SampleBlock block) = Sample(fork);
        (string Method, int Parameters) expected = block.Facts.Version switch
        {
            PayloadVersion.V1 or PayloadVersion.V2 => ("engine_newPayloadV2", 1),
            PayloadVersion.V3 => ("engine_newPayloadV3", 3),
            PayloadVersion.V4 => ("engine_newPayloadV4", 4),
        };

        JsonElement engine = Call(chain, block, PayloadForm.Engine);
        JsonElement envelope = Call(chain, block, PayloadForm.OpNode).GetProperty("params")[0];

        Assert.Equal(expected, (engine.GetProperty("method").GetString()!, engine.GetProperty("params").GetArrayLength()));
        Assert.True(JsonElement.DeepEquals(envelope.GetProperty("executionPayload"), engine.GetProperty("params")[0]));
        Assert.Null(PayloadJson.ReadEnvelope(envelope, chain, out ExecutionPayload payload, out PayloadVersion version));
        Assert.Equal(block.Ssz, payload.ToSsz(version));
    }

    private static (ChainSpec Chain, SampleBlock Block) Sample(Fork fork)
    {
        SampleChain chain = new(new SampleChainOptions { Fork = fork });
        return (chain.Spec, chain.Blocks(1).Last());
    }

    private static ExecutionPayloadView View(SampleBlock block)
    {
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view));
        return view;
    }

    private static JsonElement Json(Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) write(writer);
        return JsonElement.Parse(buffer.WrittenSpan);
    }

    private static JsonElement Call(ChainSpec chain, SampleBlock block, PayloadForm form)
    {
        BlockInfo facts = block.Facts;
        StoredBlock stored = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, block.ToWire());
        byte[] buffer = new byte[PayloadCall.SizeMax(stored)];
        return JsonElement.Parse(buffer.AsSpan(0, PayloadCall.Write(buffer, chain, stored, form)));
    }
}
