using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Receipts;

namespace OpSync.TestKit;

/// <summary>Reads a complete JSON-RPC result with receipts, as the program does.</summary>
public static class ReceiptResults
{
    /// <exception cref="InvalidDataException">The receipts are invalid.</exception>
    public static Receipt[] Read(JsonElement result) => Read(JsonMarshal.GetRawUtf8Value(result));

    /// <inheritdoc cref="Read(JsonElement)"/>
    public static Receipt[] Read(ReadOnlySpan<byte> result) =>
        TryRead(result, out Receipt[] receipts) is { } error ? throw new InvalidDataException(error) : receipts;

    /// <returns>An error message, or null.</returns>
    public static string? TryRead(ReadOnlySpan<byte> result, out Receipt[] receipts)
    {
        receipts = [];
        using ReceiptJsonReader reader = new();
        for (Utf8JsonReader json = new(result); json.Read();) reader.Add(ref json);
        if (reader.GetResult(0, out ReadOnlyMemory<byte> list) is { } error) return error;
        if (!ReceiptList.TryRead(list.ToArray(), out Receipt[]? read)) return "invalid RLP";
        receipts = read;
        return null;
    }
}
