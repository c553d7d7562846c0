using System.Globalization;
using System.Numerics;
using System.Text.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>Reads fields of <c>genesis.json</c>. Numbers are hex, decimal or JSON's own; a field that is absent is
/// zero.</summary>
internal sealed class GenesisFields(JsonElement json, string name = "The file")
{
    private readonly JsonElement _json =
        json.ValueKind == JsonValueKind.Object ? json : throw new InvalidDataException($"{name} is not an object");

    public IEnumerable<string> Names => _json.EnumerateObject().Select(static property => property.Name);

    /// <summary>Whether the field is there and not null.</summary>
    public bool Has(string name) => _json.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null;

    /// <summary>Whether a fork is active at a height or a time.</summary>
    public bool IsPassed(string fork, ulong at) => Has(fork) && UInt64(fork) <= at;

    public GenesisFields Object(string name) => new(Has(name) ? _json.GetProperty(name) : default, name);

    public ulong UInt64(string name) => Number(name, sizeof(ulong)).U0;

    public UInt256 UInt256(string name) => Number(name, Codec.Primitives.UInt256.Size);

    public byte[] Bytes(string name)
    {
        if (!Has(name)) return [];
        return Hex.TryDecode(Text(name), out byte[]? bytes) ? bytes : throw new InvalidDataException($"{name} is not hex");
    }

    /// <summary>Bytes of a fixed length; shorter ones get zeros in front.</summary>
    public byte[] Bytes(string name, int size) =>
        Pad(Text(name), size) ?? throw new InvalidDataException($"{name} is not hex of {size} bytes");

    /// <summary>Decodes hex with or without prefix, and puts zeros in front; null for what is no hex or too long.</summary>
    public static byte[]? Pad(string text, int size)
    {
        string digits = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? text[2..] : text;
        return digits.Length <= 2 * size && Hex.TryDecode(digits.PadLeft(2 * size, '0'), out byte[]? bytes) ? bytes : null;
    }

    private string Text(string name)
    {
        if (!Has(name)) return "";
        JsonElement value = _json.GetProperty(name);
        return value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();
    }

    private UInt256 Number(string name, int sizeMax)
    {
        string text = Text(name);
        if (text.Length == 0) return default;

        // The zero in front keeps a number that begins with 8 to f from being negative.
        bool isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        bool isRead = BigInteger.TryParse(
            isHex ? string.Concat("0", text.AsSpan(2)) : text,
            isHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None,
            CultureInfo.InvariantCulture,
            out BigInteger number);
        if (!isRead || number.GetByteCount(isUnsigned: true) > sizeMax)
            throw new InvalidDataException($"{name} is not a number of up to {sizeMax} bytes");
        return Codec.Primitives.UInt256.ReadBigEndian(number.ToByteArray(isUnsigned: true, isBigEndian: true));
    }
}
