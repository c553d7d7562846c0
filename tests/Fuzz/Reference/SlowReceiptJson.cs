using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Reference;

/// <summary>Converts receipts from a parsed document to the RLP of the receipts root, one object at a time.</summary>
/// <remarks>Of duplicate members, each must be valid, and the last one counts. Names with escapes are unknown.</remarks>
internal static class SlowReceiptJson
{
    /// <summary>Returns the RLP items of a result, concatenated; null if it is invalid.</summary>
    public static byte[]? Read(JsonElement result)
    {
        try
        {
            JsonElement[] items = result.ValueKind == JsonValueKind.Object ? [result] : Items(result);
            byte[][] receipts = [.. items.Select(static i => i.ValueKind == JsonValueKind.Object ? Receipt(i) : Data(i))];
            return [.. receipts.SelectMany(static r => Require(r, r.Length > 0)[0] >= 0xc0 ? r : SlowRlp.Encode(r))];
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>Converts every member of a name, and returns the last one.</summary>
    public static T? Last<T>(JsonElement json, string name, Func<JsonElement, T> convert) => json.EnumerateObject()
        .Where(m => Encoding.Latin1.GetString(JsonMarshal.GetRawUtf8PropertyName(m)) == name)
        .Select(m => convert(m.Value)).ToList().LastOrDefault();

    private static byte[] Receipt(JsonElement json)
    {
        BigInteger type = Number("type") ?? 0;
        BigInteger? status = Number("status"), gas = Number("cumulativeGasUsed"), fee = Number("baseFee", 64);
        BigInteger? nonce = Number("depositNonce"), version = Number("depositReceiptVersion"), phases = Number("committedPhases");
        object[]? logs = Last(json, "logs", static list => Items(list).Select(Log).ToArray());
        Require(json, type <= 0x7f && status <= 1 && gas is not null && logs is not null);
        byte[] bloom = Last(json, "logsBloom", static b => Digits(b) is { Length: 512 } ? Data(b) : null) ?? new byte[256];
        BigInteger?[] extra = (int)type switch
        {
            0x7e => [version is null ? nonce : nonce ?? 0, version],
            0x7b => [fee],
            0x79 => [phases],
            _ => [],
        };
        object[] fields =
        [
            SlowRlp.Number(status!.Value), SlowRlp.Number(gas!.Value), bloom, logs!,
            .. extra.OfType<BigInteger>().Select(SlowRlp.Number),
        ];
        return type == 0 ? SlowRlp.Encode(fields) : [(byte)type, .. SlowRlp.Encode(fields)];

        BigInteger? Number(string name, int digitsMax = 16) => Last(json, name, value => Quantity(value, digitsMax));
    }

    private static object Log(JsonElement json)
    {
        Require(json, json.ValueKind == JsonValueKind.Object);
        byte[]? address = Last(json, "address", static a => Data(a, 20));
        byte[]? data = Last(json, "data", static d => Data(d));
        object[]? topics = Last(json, "topics", static list =>
            Require(Items(list), Items(list).Length <= 4).Select(static object (t) => Data(t, 32)).ToArray());
        return Require((object[])[address!, topics!, data!], address is not null && topics is not null && data is not null);
    }

    private static BigInteger? Quantity(JsonElement json, int digitsMax)
    {
        if (json.ValueKind == JsonValueKind.Null) return null;
        string digits = Digits(json) ?? "";
        Require(digits, digits.Length > 0 && digits.Length <= digitsMax);
        return BigInteger.Parse("0" + digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
    }

    private static byte[] Data(JsonElement json, int? length = null)
    {
        byte[] bytes = Convert.FromHexString(Digits(json) ?? throw new FormatException());
        return Require(bytes, bytes.Length == (length ?? bytes.Length));
    }

    private static string? Digits(JsonElement json) =>
        Encoding.Latin1.GetString(JsonMarshal.GetRawUtf8Value(json)) is ['"', '0', 'x' or 'X', .. var digits, _]
        && digits.All(char.IsAsciiHexDigit) ? digits : null;

    private static JsonElement[] Items(JsonElement json) =>
        [.. Require(json, json.ValueKind == JsonValueKind.Array).EnumerateArray()];

    private static T Require<T>(T value, bool isValid) => isValid ? value : throw new FormatException();
}
