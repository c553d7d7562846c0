using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Codec.Trie;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Receipts;

/// <summary>Receipts checked against the receipts roots in op-geth's headers.</summary>
public sealed class ReceiptListTests
{
    [Fact]
    public void Receipts_roots_match_op_geth_across_all_hardforks()
    {
        int proven = 0;
        for (int number = 1; number <= DevnetBlocks.Last; number++)
        {
            if (DevnetReceipts.Of(number) is not { } receipts) continue;
            JsonNode block = JsonNode.Parse(DevnetBlocks.Find($"0x{number:x}")!)!;
            Hash32 root = Hash32.Parse((string)block["receiptsRoot"]!);
            Assert.True(AreOf(receipts, root), $"Block {number} has other receipts.");

            byte[] list = ReceiptList.Write(receipts);
            Assert.True(ReceiptList.TryRead(list, out Receipt[]? again));
            Assert.True(AreOf(again, root));
            again[^1] = again[^1] with { CumulativeGasUsed = again[^1].CumulativeGasUsed + 1 };
            Assert.False(AreOf(again, root));
            proven++;
        }

        Assert.True(proven > 440, $"{proven} blocks were looked at.");
    }

    [Fact]
    public void Deposit_nonce_affects_the_root_from_Canyon()
    {
        foreach ((int number, bool counts) in
            ((int, bool)[])[(DevnetReceipts.Canyon - 1, false), (DevnetReceipts.Canyon + 1, true)])
        {
            Receipt[] receipts = DevnetReceipts.Of(number)!;
            Hash32 root = Hash32.Parse((string)JsonNode.Parse(DevnetBlocks.Find($"0x{number:x}")!)!["receiptsRoot"]!);
            receipts[0] = receipts[0] with { DepositNonce = 7 };
            Assert.Equal(!counts, AreOf(receipts, root));
        }
    }

    /// <summary>Before Canyon, the receipts root does not cover deposit nonces.</summary>
    private static bool AreOf(Receipt[] receipts, Hash32 root) =>
        ReceiptList.ComputeRoot(receipts, hasNonces: true) == root || ReceiptList.ComputeRoot(receipts, hasNonces: false) == root;

    /// <summary>Block 60's receipt, as sent by op-geth and op-reth.</summary>
    [Fact]
    public void Encoding_matches_execution_clients()
    {
        byte[] list = ReceiptList.Write(DevnetReceipts.Of(60)!);
        Assert.Equal("c87e01825930c03b01", Convert.ToHexStringLower(list.AsSpan(1, 9)));
    }

    [Fact]
    public void Format_with_bloom_filters_parses_to_the_same_receipts()
    {
        foreach (int number in (int[])[3, DevnetReceipts.Canyon + 10, 260, DevnetBlocks.Last - 1])
        {
            if (DevnetReceipts.Of(number) is not { } receipts) continue;
            receipts = [.. receipts, new Receipt(0, false, 1 << 20, Log(2, 5)), new Receipt(2, true, 1 << 21, Log(1, 70))];
            byte[] old = ListOf([.. receipts.SelectMany(WriteOld)]);
            Assert.True(ReceiptList.TryRead(old, out Receipt[]? read));
            Assert.Equal(ReceiptList.Write(receipts), ReceiptList.Write(read));
            for (int length = 0; length < old.Length; length++) Assert.False(ReceiptList.TryRead(old.AsMemory(0, length), out _));
        }

        // [status, cumulative gas, bloom, [log, ...]], plus nonce and version. A typed receipt is wrapped in a string.
        static byte[] WriteOld(Receipt receipt)
        {
            byte[] items = new byte[400 + receipt.Logs.Length];
            RlpWriter writer = new(items);
            writer.WriteUInt64(receipt.IsSuccess ? 1UL : 0);
            writer.WriteUInt64(receipt.CumulativeGasUsed);
            writer.WriteString(new byte[LogsBloom.Size]);
            writer.WriteListHeader(receipt.Logs.Length);
            writer.WriteRaw(receipt.Logs.Span);
            if (receipt.DepositNonce is { } nonce) writer.WriteUInt64(nonce);
            if (receipt.DepositVersion is { } version) writer.WriteUInt64(version);
            byte[] fields = ListOf(items[..writer.Written]);
            if (receipt.Type == 0) return fields;
            byte[] typed = new byte[RlpWriter.HeaderSizeMax + 1 + fields.Length];
            writer = new RlpWriter(typed);
            writer.WriteString([receipt.Type, .. fields]);
            return typed[..writer.Written];
        }

        static byte[] ListOf(byte[] items)
        {
            byte[] list = new byte[RlpWriter.HeaderSize(items.Length) + items.Length];
            RlpWriter writer = new(list);
            writer.WriteListHeader(items.Length);
            writer.WriteRaw(items);
            return list;
        }
    }

    [Fact]
    public void Truncated_or_malformed_receipt_list_is_rejected()
    {
        byte[] list =
            ReceiptList.Write([new Receipt(2, true, 21_000, Log(2, 5)), new Receipt(0x7e, false, 50_000, default, 3, 1)]);
        Assert.True(ReceiptList.TryRead(list, out Receipt[]? receipts));
        Assert.Equal((true, false, 3UL, 1UL),
            (receipts[0].IsSuccess, receipts[1].IsSuccess, receipts[1].DepositNonce!.Value, receipts[1].DepositVersion!.Value));
        for (int length = 0; length < list.Length; length++) Assert.False(ReceiptList.TryRead(list.AsMemory(0, length), out _));
        Assert.False(ReceiptList.TryRead(ReceiptList.Write([new Receipt(2, true, 1, Log(5, 0))]), out _));   // five topics
    }

    /// <summary>
    /// Celo's clients hash the fee currency's base fee after the logs and include it in JSON (celo-org/op-geth, 347).
    /// </summary>
    [Fact]
    public void Celo_fee_currency_receipt_has_its_base_fee_in_rlp_json_and_the_receipts_root()
    {
        Receipt receipt = new(0x7b, true, 21_000, default, BaseFee: new UInt256(0x42b6_4e76_7142_44cb, 0x029d, 0, 0));
        byte[] list = ReceiptList.Write([receipt]);
        Assert.True(ReceiptList.TryRead(list, out Receipt[]? again));
        Assert.Equal(receipt.BaseFee, again[0].BaseFee);
        for (int length = 0; length < list.Length; length++) Assert.False(ReceiptList.TryRead(list.AsMemory(0, length), out _));

        byte[] hashed = new byte[300];
        RlpWriter writer = new(hashed);
        writer.WriteListHeader(1 + 3 + 3 + LogsBloom.Size + 1 + 11);
        writer.WriteUInt64(1);
        writer.WriteUInt64(21_000);
        writer.WriteString(new byte[LogsBloom.Size]);
        writer.WriteListHeader(0);
        writer.WriteUInt256(receipt.BaseFee!.Value);
        byte[] value = [0x7b, .. hashed[..writer.Written]];
        Assert.Equal(OrderedTrie.Root(value, [0]), ReceiptList.ComputeRoot([receipt], hasNonces: true));
        Assert.NotEqual(
            ReceiptList.ComputeRoot([receipt with { BaseFee = null }], hasNonces: true),
            ReceiptList.ComputeRoot([receipt], hasNonces: true));

        using JsonDocument json = JsonDocument.Parse(
            """{"type":"0x7b","status":"0x1","cumulativeGasUsed":"0x5208","logs":[],"baseFee":"0x29d42b64e76714244cb"}""");
        Assert.Equal(list, ReceiptList.Write(ReceiptResults.Read(json.RootElement)));
    }

    [Fact]
    public void Logs_are_parsed_and_set_in_the_bloom_filter()
    {
        Receipt receipt = new(2, true, 21_000, (byte[])[.. Log(2, 5), .. Log(0, 100)]);
        Span<byte> bloom = stackalloc byte[LogsBloom.Size];
        bloom.Clear();
        LogsBloom.Add(bloom, receipt.ReadLogs());
        LogReader logs = receipt.ReadLogs();
        Assert.True(logs.TryRead(out LogView first));
        Assert.Equal((2, 5), (first.TopicCount, first.Data.Length));
        Assert.Equal(Enumerable.Repeat((byte)2, Hash32.Size), first.Topic(1).ToArray());
        Assert.True(logs.TryRead(out LogView second));
        Assert.Equal((0, 100, true), (second.TopicCount, second.Data.Length, logs.IsEnd));

        foreach (byte[] there in (byte[][])[first.Address.ToArray(), first.Topic(0).ToArray(), first.Topic(1).ToArray()])
            Assert.True(LogsBloom.MayHave(bloom, LogsBloom.BitsOf(there)));
        Assert.False(LogsBloom.MayHave(bloom, LogsBloom.BitsOf(new byte[Hash32.Size])));
    }

    [Fact]
    public void Json_is_read_back_to_the_same_receipts()
    {
        PayloadResponseReader reader = new(DevnetChain.Spec);
        foreach ((ulong number, byte[] response) in DevnetChain.Responses().Where(static r => r.Number % 37 == 0))
        {
            if (DevnetReceipts.Of((int)number) is not { } receipts) continue;
            receipts[^1] = receipts[^1] with { Logs = (byte[])[.. Log(3, 40), .. Log(1, 0)] };
            Assert.Equal(PayloadFault.None, reader.Read(response, number, out BlockInfo facts));
            ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView payload);
            ArrayBufferWriter<byte> buffer = new();
            using (Utf8JsonWriter writer = new(buffer)) ReceiptJson.Write(writer, payload, DevnetChain.Spec, receipts);

            Receipt[] again = ReceiptResults.Read(buffer.WrittenSpan);
            Assert.Equal(ReceiptList.Write(receipts), ReceiptList.Write(again));
        }
    }

    /// <summary>A log of the contract 0x0101..., with topics 0x0101..., 0x0202... and so on.</summary>
    private static byte[] Log(int topics, int dataLength)
    {
        int topicsSize = topics * (1 + Hash32.Size);
        byte[] data = [.. Enumerable.Repeat((byte)9, dataLength)];
        int size = 1 + Address.Size + RlpWriter.HeaderSize(topicsSize) + topicsSize + RlpWriter.StringSize(data);
        byte[] log = new byte[RlpWriter.HeaderSize(size) + size];
        RlpWriter writer = new(log);
        writer.WriteListHeader(size);
        writer.WriteString([.. Enumerable.Repeat((byte)1, Address.Size)]);
        writer.WriteListHeader(topicsSize);
        for (int i = 1; i <= topics; i++) writer.WriteString([.. Enumerable.Repeat((byte)i, Hash32.Size)]);
        writer.WriteString(data);
        return log;
    }
}
