using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;
using Xunit;

namespace OpSync.Codec.Tests.Transactions;

internal static class TransactionText
{
    /// <summary>Encodes a transaction given as JSON.</summary>
    public static byte[] Read(ReadOnlySpan<byte> json)
    {
        Utf8JsonReader reader = new(json);
        Assert.Null(TransactionJson.Read(JsonElement.ParseValue(ref reader), out byte[] bytes));
        return bytes;
    }

    /// <summary>Round-trips a transaction through JSON and returns its bytes.</summary>
    public static byte[] Again(ReadOnlySpan<byte> transaction)
    {
        ArrayBufferWriter<byte> json = new();
        using (Utf8JsonWriter writer = new(json)) TransactionJson.Write(writer, transaction, default, 0);
        return Read(json.WrittenSpan);
    }
}
