using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace OpSync.Codec.Json;

/// <summary>A pooled buffer for the encodings of all transactions in a JSON value. Dispose it once.</summary>
/// <remarks>A valid transaction is shorter than its JSON, and encoding stops at the first invalid one.</remarks>
internal readonly struct EncodingBuffer(JsonElement json) : IDisposable
{
    /// <summary>Bytes by which an invalid transaction can exceed its JSON, because of defaults for missing fields.</summary>
    private const int Margin = 512;

    public byte[] Bytes { get; } = ArrayPool<byte>.Shared.Rent(
        Margin + (json.ValueKind == JsonValueKind.Undefined ? 0 : JsonMarshal.GetRawUtf8Value(json).Length));

    public void Dispose() => ArrayPool<byte>.Shared.Return(Bytes);
}
