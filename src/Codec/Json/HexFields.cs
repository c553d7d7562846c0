using System.Buffers;
using System.Buffers.Text;
using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Json;

/// <summary>
/// Reads the hex fields of a JSON object and records the first error. Values read after an error are meaningless.
/// </summary>
/// <param name="path">Prefix for error messages: empty, or a path that ends in a dot.</param>
internal sealed class HexFields(JsonElement json, string path = "")
{
    public const int UInt64Digits = 16;
    public const int UInt256Digits = 64;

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

    public Hash32 Hash(string name) => Hash(json.Member(name), name);

    /// <remarks>The overloads with a value are for callers that have already found it. An undefined value is missing.</remarks>
    public Hash32 Hash(JsonElement value, string name)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        Exact(value, name, bytes);
        return new Hash32(bytes);
    }

    public Address Address(string name) => Address(json.Member(name), name);

    public Address Address(JsonElement value, string name)
    {
        Span<byte> bytes = stackalloc byte[Primitives.Address.Size];
        Exact(value, name, bytes);
        return new Address(bytes);
    }

    public byte[] Data(string name, int lengthMax) => Data(json.Member(name), name, lengthMax);

    public byte[] Data(JsonElement value, string name, int lengthMax)
    {
        if (!TryGetData(value, name, lengthMax, out ReadOnlySpan<byte> digits)) return [];
        byte[] bytes = new byte[digits.Length / 2];
        if (TryDecode(digits, bytes)) return bytes;
        FailData(name, lengthMax);
        return [];
    }

    /// <summary>Decodes data directly into an RLP string.</summary>
    /// <returns>The length of the data.</returns>
    public int CopyData(JsonElement value, string name, int lengthMax, ref RlpWriter writer)
    {
        if (!TryGetData(value, name, lengthMax, out ReadOnlySpan<byte> digits)) return 0;
        int length = digits.Length / 2;
        if (length == 1)
        {
            writer.WriteString(Data(value, name, lengthMax));   // whether it has a header depends on its value
            return length;
        }

        writer.WriteStringHeader(length);
        if (!TryDecode(digits, writer.Take(length))) FailData(name, lengthMax);
        return length;
    }

    public ulong UInt64(string name) => UInt64(json.Member(name), name);

    public ulong UInt64(JsonElement value, string name) => Quantity(value, name, UInt64Digits).U0;

    public UInt256 UInt256(string name) => UInt256(json.Member(name), name);

    public UInt256 UInt256(JsonElement value, string name) => Quantity(value, name, UInt256Digits);

    /// <summary>Reads a Boolean; a missing or null field is false.</summary>
    public bool Flag(JsonElement value, string name)
    {
        JsonValueKind kind = value.ValueKind;
        if (kind is not (JsonValueKind.True or JsonValueKind.False or JsonValueKind.Null or JsonValueKind.Undefined))
            Fail($"{name}: neither true nor false");
        return kind == JsonValueKind.True;
    }

    /// <summary>The items of an array.</summary>
    public JsonElement.ArrayEnumerator Items(string name, int countMax) => Items(json.Member(name), name, countMax);

    public JsonElement.ArrayEnumerator Items(JsonElement value, string name, int countMax)
    {
        if (!Require(value, name)) return default;
        if (value.ValueKind != JsonValueKind.Array)
        {
            Fail($"{name}: not an array");
            return default;
        }

        if (value.GetArrayLength() <= countMax) return value.EnumerateArray();
        Fail($"{name}: more than {countMax} items");
        return default;
    }

    /// <summary>Parses the hex digits of a quantity; returns null if they are invalid.</summary>
    public static UInt256? ParseQuantity(ReadOnlySpan<byte> digits, int digitsMax)
    {
        if (digits.IsEmpty || digits.Length > digitsMax) return null;

        // Most quantities are short.
        if (digits.Length <= UInt64Digits && Utf8Parser.TryParse(digits, out ulong small, out int used, 'x')
            && used == digits.Length)
        {
            return new UInt256(small, 0, 0, 0);
        }

        Span<byte> padded = stackalloc byte[UInt256Digits];
        Span<byte> bytes = stackalloc byte[Primitives.UInt256.Size];
        padded.Fill((byte)'0');
        digits.CopyTo(padded[^digits.Length..]);
        return TryDecode(padded, bytes) ? Primitives.UInt256.ReadBigEndian(bytes) : null;
    }

    /// <summary>Decodes hex digits that fill the target exactly.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> digits, Span<byte> target) =>
        digits.Length == 2 * target.Length && Convert.FromHexString(digits, target, out _, out _) == OperationStatus.Done;

    private void Exact(JsonElement value, string name, Span<byte> target)
    {
        if (Require(value, name) && TryGetDigits(value, out ReadOnlySpan<byte> digits) && TryDecode(digits, target)) return;
        target.Clear();
        Fail($"{name}: not 0x and {target.Length} bytes in hex");
    }

    private UInt256 Quantity(JsonElement value, string name, int digitsMax)
    {
        if (!Require(value, name)) return default;
        if (TryGetDigits(value, out ReadOnlySpan<byte> digits) && ParseQuantity(digits, digitsMax) is { } number) return number;
        Fail($"{name}: not 0x and a number of 1 to {digitsMax} hex digits");
        return default;
    }

    private bool TryGetData(JsonElement value, string name, int lengthMax, out ReadOnlySpan<byte> digits)
    {
        digits = default;
        if (!Require(value, name)) return false;
        if (TryGetDigits(value, out digits) && digits.Length % 2 == 0 && digits.Length / 2 <= lengthMax) return true;
        FailData(name, lengthMax);
        return false;
    }

    private void FailData(string name, int lengthMax) => Fail($"{name}: not 0x and up to {lengthMax} bytes in hex");

    private bool Require(JsonElement value, string name)
    {
        if (value.ValueKind != JsonValueKind.Undefined) return true;
        Fail($"{name}: missing");
        return false;
    }

    /// <summary>
    /// Finds the raw text between the prefix and the closing quote. Escapes are not hex digits, so no unescaping is needed.
    /// </summary>
    private static bool TryGetDigits(JsonElement value, out ReadOnlySpan<byte> digits)
    {
        ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8Value(value);
        bool isHex = raw is [(byte)'"', (byte)'0', (byte)'x' or (byte)'X', .., _];
        digits = isHex ? raw[3..^1] : default;
        return isHex;
    }
}
