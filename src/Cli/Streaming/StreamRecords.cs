using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Client;

namespace OpSync.Cli.Streaming;

/// <summary>Encodes the client's events as the gateway's JSON lines.</summary>
internal static class StreamRecords
{
    public static void Write(StreamEvent change, IBufferWriter<byte> output)
    {
        using (Utf8JsonWriter json = new(output))
        {
            Action writeMembers = change switch
            {
                BlockEvent block => () => WriteBlock(json, block),
                ReorgEvent reorg => () => WriteReorg(json, reorg),
                HeadsEvent heads => () => WriteHeads(json, heads),
            };
            json.WriteStartObject();
            writeMembers();
            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    private static void WriteBlock(Utf8JsonWriter json, BlockEvent block)
    {
        json.WriteString("type", "block");
        WriteMember(json, "block", block.Json);
        WriteMember(json, "transactions", block.Transactions);
        WriteMember(json, "receipts", block.Receipts);
        if (block.Logs is null) return;
        json.WriteStartArray("logs");
        foreach (BlockLog log in block.Logs) WriteVerbatim(json, log.Json);
        json.WriteEndArray();
    }

    private static void WriteReorg(Utf8JsonWriter json, ReorgEvent reorg)
    {
        json.WriteString("type", "reorg");
        json.WriteNumber("number", reorg.Number);
        json.WriteString("hash", reorg.Hash);
    }

    private static void WriteHeads(Utf8JsonWriter json, HeadsEvent heads)
    {
        json.WriteString("type", "heads");
        WriteHead(json, "safe", heads.Safe);
        WriteHead(json, "finalized", heads.Finalized);
        json.WriteBoolean("caughtUp", heads.CaughtUp);
    }

    private static void WriteHead(Utf8JsonWriter json, string name, BlockReference? head)
    {
        if (head is null)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        json.WriteNumber("number", head.Number);
        json.WriteString("hash", head.Hash);
        json.WriteEndObject();
    }

    private static void WriteMember(Utf8JsonWriter json, string name, JsonElement? member)
    {
        if (member is not { } value) return;
        json.WritePropertyName(name);
        WriteVerbatim(json, value);
    }

    private static void WriteVerbatim(Utf8JsonWriter json, JsonElement value) =>
        json.WriteRawValue(JsonMarshal.GetRawUtf8Value(value), skipInputValidation: true);
}
