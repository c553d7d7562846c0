using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Demo.Samples;
using Xunit;

namespace OpSync.Codec.Tests.Json;

/// <summary>Response fields added by the upgrades of late 2026 and early 2027.</summary>
public sealed class LaterFieldsTests
{
    private static readonly SampleChain Sample = new(new SampleChainOptions { Profile = SampleProfile.Small });

    /// <summary>One log without topics and data.</summary>
    private static readonly byte[] Log = [0xd7, 0x94, .. Enumerable.Repeat((byte)7, 20), 0xc0, 0x80];

    [Theory]
    [InlineData(0)]
    [InlineData(600)]
    public void Base_block_has_a_millisecond_timestamp_beside_every_timestamp(int milliseconds)
    {
        byte[] deposit = new byte[TimeDeposit.Size];
        TimeDeposit.Write(number: 1, milliseconds, deposit);
        JsonObject block = Write(deposit, null, out JsonArray receipts, out JsonObject header);
        ulong seconds = Convert.ToUInt64((string)block["timestamp"]!, 16);
        string expected = $"0x{(seconds * 1_000) + (ulong)milliseconds:x}";
        Assert.Equal((expected, expected), ((string?)block["timestampMs"], (string?)header["timestampMs"]));
        Assert.All(block["transactions"]!.AsArray(), t => Assert.Equal(expected, (string?)t!["blockTimestampMs"]));
        Assert.All(receipts, r => Assert.Equal(expected, (string?)r!["logs"]![0]!["blockTimestampMs"]));
    }

    [Fact]
    public void Block_without_a_time_deposit_for_its_number_has_no_millisecond_timestamp_fields()
    {
        byte[] ofAnother = new byte[TimeDeposit.Size];
        TimeDeposit.Write(number: 2, 200, ofAnother);
        foreach (byte[]? second in (byte[]?[])[null, ofAnother])
        {
            JsonObject block = Write(second, null, out JsonArray receipts, out _);
            Assert.DoesNotContain("Ms\"", block.ToJsonString() + receipts.ToJsonString(), StringComparison.Ordinal);
        }
    }

    /// <summary>Version 1, block 1, with refunds of 5,000 for transaction index 1 and 7 for index 2.</summary>
    [Theory]
    [InlineData("7dcb0101c8c4018213 88c20207", true)]
    [InlineData("7dcb0102c8c4018213 88c20207", false)]   // for another block
    [InlineData("7dcb0201c8c4018213 88c20207", false)]   // unknown version
    [InlineData("7dc0", false)]
    public void Receipts_have_opGasRefund_only_from_a_valid_post_execution_transaction_of_their_block(
        string last, bool isReported)
    {
        byte[] refunds = Convert.FromHexString(last.Replace(" ", "", StringComparison.Ordinal));
        Write(null, refunds, out JsonArray receipts, out _);
        Assert.True(receipts.Count > 3);
        Assert.Equal(
            isReported ? [null, "0x1388", "0x7", null] : new string?[4],
            receipts.Take(4).Select(static r => (string?)r!["opGasRefund"]));
    }

    /// <summary>Block 1 of a sample chain with other transactions, and its receipts with a log each.</summary>
    private static JsonObject Write(byte[]? second, byte[]? last, out JsonArray receipts, out JsonObject header)
    {
        SampleBlock sample = Sample.Blocks(1).Single();
        PayloadVersion version = sample.Facts.Version;
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(sample.Ssz, version, out ExecutionPayloadView view));
        ExecutionPayload payload = ExecutionPayload.From(view);
        if (second is not null) payload.Transactions.Insert(1, second);
        while (payload.Transactions.Count < 4) payload.Transactions.Add(payload.Transactions[^1]);
        if (last is not null) payload.Transactions.Add(last);
        payload.BlockHash = payload.ComputeBlockHash(version);
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(payload.ToSsz(version), version, out view));

        ExecutionPayloadView block = view;
        Receipt[] all = [.. payload.Transactions.Select(static (_, i) => new Receipt(2, true, 21_000 * (ulong)(i + 1), Log))];
        ArrayBufferWriter<byte> buffer = new();
        using Utf8JsonWriter writer = new(buffer);
        ReceiptJson.Write(writer, block, Sample.Spec, all);
        receipts = Take(writer, buffer).AsArray();
        BlockJson.WriteHeader(writer, block);
        header = Take(writer, buffer).AsObject();
        Assert.True(BlockJson.TryWriteFull(writer, block));
        return Take(writer, buffer).AsObject();
    }

    private static JsonNode Take(Utf8JsonWriter writer, ArrayBufferWriter<byte> buffer)
    {
        writer.Flush();
        JsonNode node = JsonNode.Parse(buffer.WrittenSpan)!;
        buffer.ResetWrittenCount();
        writer.Reset();
        return node;
    }
}
