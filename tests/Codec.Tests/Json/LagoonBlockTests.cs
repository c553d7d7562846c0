using System.Buffers;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Json;

/// <summary>A real block with refunds and a post-execution transaction, checked against op-reth's responses.</summary>
public sealed class LagoonBlockTests
{
    private static readonly string Folder = RepositoryRoot.Combine("tests", "Vectors", "lagoon");

    /// <summary>The fields that op-reth adds to a deposit's receipt. OpSync omits them, as op-geth does.</summary>
    private static readonly string[] DepositFeeFields =
    [
        "blobGasUsed", "daFootprintGasScalar", "l1BaseFeeScalar", "l1BlobBaseFee", "l1BlobBaseFeeScalar", "l1Fee", "l1GasPrice",
        "l1GasUsed",
    ];

    private readonly JsonElement _block = Recorded("eth_getBlockByNumber");
    private readonly JsonElement _receipts = Recorded("eth_getBlockReceipts");
    private readonly ChainSpec _chain = ReadChain();

    [Fact]
    public void Receipts_match_op_reth_field_by_field()
    {
        JsonArray expected = JsonArray.Create(_receipts)!;
        foreach (string field in DepositFeeFields) expected[0]!.AsObject().Remove(field);

        AssertWritten(expected, writer => ReceiptJson.Write(writer, ReadBlock(), _chain, ReadReceipts()));
        AssertWritten(expected[3]!, writer => ReceiptJson.Write(writer, ReadBlock(), _chain, ReadReceipts(), only: 3));
        Assert.Equal(ReadBlock().ReceiptsRoot, ReceiptList.ComputeRoot(ReadReceipts(), hasNonces: true));
    }

    [Fact]
    public void Block_and_its_transactions_match_op_reth_field_by_field()
    {
        JsonObject expected = JsonObject.Create(_block)!;
        expected["transactions"]![0]!.AsObject().Remove("yParity");   // op-geth's deposits have none

        AssertWritten(expected, writer => BlockJson.TryWriteFull(writer, ReadBlock(), receipts: ReadReceipts()));
    }

    private static void AssertWritten(JsonNode expected, Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter writer = new(buffer)) write(writer);
        JsonNode written = JsonNode.Parse(buffer.WrittenSpan)!;
        Assert.True(JsonNode.DeepEquals(expected, written), $"{expected}\nis written as\n{written}");
    }

    private static JsonElement Recorded(string method) => File.ReadLines(Path.Combine(Folder, "op-reth.jsonl"))
        .Select(static line => JsonElement.Parse(line))
        .Single(call => call.GetProperty("method").ValueEquals(method))
        .GetProperty("result");

    private static ChainSpec ReadChain()
    {
        Assert.True(RollupConfig.TryRead(File.ReadAllBytes(Path.Combine(Folder, "rollup.json")), out ChainSpec? chain, out _));
        return chain;
    }

    private ExecutionPayloadView ReadBlock()
    {
        Assert.Null(PayloadJson.ReadBlock(_block, _chain, out ExecutionPayload payload, out PayloadVersion version));
        byte[] ssz = payload.ToSsz(version);
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view));
        return view;
    }

    private Receipt[] ReadReceipts() => ReceiptResults.Read(_receipts);
}
