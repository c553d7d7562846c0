using System.Buffers;
using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using Xunit;

namespace OpSync.TestKit;

/// <summary>The block bodies and receipts of a <see cref="ScriptedEngine"/>, in JSON-RPC format. Not thread-safe.</summary>
internal sealed class ClientBlocks(ChainSpec chain)
{
    private readonly Dictionary<Hash32, (byte[] Ssz, PayloadVersion Version)> _payloads = [];

    public static ExecutionPayloadView Read(byte[] ssz, PayloadVersion version)
    {
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload));
        return payload;
    }

    public void Add(Hash32 hash, byte[] ssz, PayloadVersion version) => _payloads[hash] = (ssz, version);

    /// <summary>A block that a test added directly to the model has no body, and only a few header fields.</summary>
    public string WriteBlock(BlockId block, Hash32 parent, bool isFull)
    {
        if (_payloads.TryGetValue(block.Hash, out var payload))
        {
            return isFull
                ? Write(writer => BlockJson.TryWriteFull(writer, Read(payload.Ssz, payload.Version)))
                : Write(writer => BlockJson.WriteWithHashes(writer, Read(payload.Ssz, payload.Version)));
        }

        if (isFull) return "null";
        ulong timestamp = chain.TimestampOf(block.Number);
        return $$"""
            {"number":"0x{{block.Number:x}}","hash":"{{block.Hash}}","parentHash":"{{parent}}","timestamp":"0x{{timestamp:x}}"}
            """;
    }

    /// <summary>Only blocks of the recorded chain have receipts, because sample blocks cannot be executed.</summary>
    public string WriteReceipts(BlockId block)
    {
        if (chain.ChainId != DevnetBlocks.ChainId || DevnetBlocks.Find($"{block.Hash}") is null) return "null";
        Receipt[]? receipts = DevnetReceipts.Of((int)block.Number);
        if (receipts is null || !_payloads.TryGetValue(block.Hash, out var payload)) return "null";
        return Write(writer => ReceiptJson.Write(writer, Read(payload.Ssz, payload.Version), chain, receipts));
    }

    private static string Write(Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) write(writer);
        return Encoding.UTF8.GetString(json.WrittenSpan);
    }
}
