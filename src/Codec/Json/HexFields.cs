using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Json;

/// <summary>
/// Reads the hex fields of a JSON object and records the first error. Values read after an error are meaningless.
/// </summary>
/// <param name="path">Prefix for error messages: empty, or a path that ends in a dot.</param>
internal sealed class HexFields(JsonElement json, string path = "")
{
    private const int UInt64Digits = 16;
    private const int UInt256Digits = 64;

    /// <summary>The first error, including the field name; null if there is none.</summary>
    public string? Error { get; private set; } = json.ValueKind switch
    {
        JsonValueKind.Object => null,
        _ when path.Length == 0 => "it is not an object",
        _ => $"{path}is not an object",
    };

    /// <summary>Whether the field is there and not null.</summary>
    public bool Has(string name) =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out JsonElement value)
        && value.ValueKind != JsonValueKind.Null;

    /// <summary>Records an error, unless one is already recorded.</summary>
    public void Fail(string problem) => Error ??= path + problem;

    public Hash32 Hash(string name)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        bytes.Clear();
        Exact(name, bytes);
        return new Hash32(bytes);
    }

    public Address Address(string name)
    {
        Span<byte> bytes = stackalloc byte[Primitives.Address.Size];
        bytes.Clear();
        Exact(name, bytes);
        return new Address(bytes);
    }

    public byte[] Data(string name, int lengthMax) => Value(name) is { } value ? Data(value, name, lengthMax) : [];

    /// <summary>The data of an array's item.</summary>
    public byte[] Data(JsonElement value, string name, int lengthMax)
    {
        ReadOnlySpan<byte> digits = Digits(value);
        if (digits.Length % 2 == 0 && digits.Length / 2 <= lengthMax && IsHex(value))
        {
            byte[] bytes = new byte[digits.Length / 2];
            if (Convert.FromHexString(digits, bytes, out _, out _) == OperationStatus.Done) return bytes;
        }

        Fail($"{name}: not 0x and up to {lengthMax} bytes in hex");
        return [];
    }

    public ulong UInt64(string name)
    {
        UInt256 value = Quantity(name, UInt64Digits);
        return value.U0;
    }

    public UInt256 UInt256(string name) => Quantity(name, UInt256Digits);

    /// <summary>Reads a Boolean; a missing or null field is false.</summary>
    public bool Flag(string name)
    {
        if (!Has(name)) return false;
        JsonValueKind kind = json.GetProperty(name).ValueKind;
        if (kind is not (JsonValueKind.True or JsonValueKind.False)) Fail($"{name}: neither true nor false");
        return kind == JsonValueKind.True;
    }

    /// <summary>The items of an array.</summary>
    public JsonElement.ArrayEnumerator Items(string name, int countMax)
    {
        if (Value(name) is not { ValueKind: JsonValueKind.Array } array)
        {
            Fail($"{name}: not an array");
            return default;
        }

        if (array.GetArrayLength() <= countMax) return array.EnumerateArray();
        Fail($"{name}: more than {countMax} items");
        return default;
    }

    private void Exact(string name, Span<byte> target)
    {
        if (Value(name) is not { } value) return;
        ReadOnlySpan<byte> digits = Digits(value);
        if (!IsHex(value) || digits.Length != 2 * target.Length
            || Convert.FromHexString(digits, target, out _, out _) != OperationStatus.Done)
        {
            target.Clear();
            Fail($"{name}: not 0x and {target.Length} bytes in hex");
        }
    }

    private UInt256 Quantity(string name, int digitsMax)
    {
        if (Value(name) is not { } value) return default;
        ReadOnlySpan<byte> digits = Digits(value);
        Span<byte> padded = stackalloc byte[UInt256Digits];
        Span<byte> bytes = stackalloc byte[Primitives.UInt256.Size];
        if (IsHex(value) && digits.Length >= 1 && digits.Length <= digitsMax)
        {
            padded.Fill((byte)'0');
            digits.CopyTo(padded[^digits.Length..]);
            if (Convert.FromHexString(padded, bytes, out _, out _) == OperationStatus.Done)
                return Primitives.UInt256.ReadBigEndian(bytes);
        }

        Fail($"{name}: not 0x and a number of 1 to {digitsMax} hex digits");
        return default;
    }

    private JsonElement? Value(string name)
    {
        if (json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out JsonElement value)) return value;
        Fail($"{name}: missing");
        return null;
    }

    private static bool IsHex(JsonElement value) => value.ValueKind == JsonValueKind.String
        && JsonMarshal.GetRawUtf8Value(value) is [(byte)'"', (byte)'0', (byte)'x' or (byte)'X', ..];

    /// <summary>
    /// Returns the raw text between the prefix and the closing quote. Escapes are not hex digits, so no unescaping is needed.
    /// </summary>
    private static ReadOnlySpan<byte> Digits(JsonElement value)
    {
        ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8Value(value);
        return raw.Length < 4 ? default : raw[3..^1];
    }
}
