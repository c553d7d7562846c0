using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;

namespace OpSync.Demo.Samples;

/// <summary>Encodes a block of a sample chain with receipts as an execution client's JSON-RPC results.</summary>
public static class SampleJson
{
    /// <summary>Returns the result of <c>eth_getBlockByNumber</c>.</summary>
    /// <param name="isFull">True for transaction objects, false for their hashes.</param>
    public static byte[] Block(ExecutionPayloadView block, bool isFull)
    {
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json))
        {
            if (isFull) BlockJson.TryWriteFull(writer, block, receipts: SampleReceipts.Of(block));
            else BlockJson.WriteWithHashes(writer, block);
        }

        return json.WrittenSpan.ToArray();
    }

    /// <summary>Returns the result of <c>eth_getBlockReceipts</c>.</summary>
    public static byte[] Receipts(ExecutionPayloadView block, ChainSpec chain)
    {
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) ReceiptJson.Write(writer, block, chain, SampleReceipts.Of(block));
        return json.WrittenSpan.ToArray();
    }
}
