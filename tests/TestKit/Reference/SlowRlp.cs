using System.Numerics;

namespace OpSync.TestKit.Reference;

/// <summary>RLP by the yellow paper's appendix B, as a tree: a byte array or a list of trees.</summary>
internal static class SlowRlp
{
    /// <summary>Reads exactly one item with no trailing bytes. Returns null if the bytes are not canonical RLP.</summary>
    public static object? Decode(byte[] bytes)
    {
        int at = 0;
        object? item = Item(bytes, ref at, bytes.Length);
        return at == bytes.Length ? item : null;
    }

    public static byte[] Encode(object item)
    {
        if (item is byte[] text) return text.Length == 1 && text[0] < 0x80 ? text : [.. Head(text.Length, 0x80), .. text];
        byte[] items = [.. ((IEnumerable<object>)item).SelectMany(Encode)];
        return [.. Head(items.Length, 0xc0), .. items];
    }

    public static byte[] Number(BigInteger value) => value.IsZero ? [] : value.ToByteArray(isUnsigned: true, isBigEndian: true);

    /// <summary>Returns null unless the item is a minimally encoded number of up to 64 bits.</summary>
    public static ulong? ToUInt64(object? item) => item is byte[] { Length: <= 8 } bytes and not [0, ..]
        ? bytes.Aggregate(0ul, static (sum, digit) => sum << 8 | digit) : null;

    /// <summary>Returns a list's items, unparsed and with their headers. Null unless the bytes are exactly one list.</summary>
    public static List<byte[]>? Split(byte[] list)
    {
        List<byte[]> items = FirstItems(list);
        return list.SequenceEqual([.. Head(items.Sum(static i => i.Length), 0xc0), .. items.SelectMany(static i => i)])
            ? items : null;
    }

    /// <summary>
    /// Returns a list's items up to the first malformed one, for readers that stop early. Trailing bytes are allowed.
    /// </summary>
    public static List<byte[]> FirstItems(byte[] bytes)
    {
        List<byte[]> items = [];
        if (Bounds(bytes, 0, bytes.Length) is not (true, var at, var end)) return items;
        for (; Bounds(bytes, at, end) is (_, _, var stop); at = stop) items.Add(bytes[at..stop]);
        return items;
    }

    private static byte[] Head(int length, int start)
    {
        if (length < 56) return [(byte)(start + length)];
        byte[] digits = Number(length);
        return [(byte)(start + 55 + digits.Length), .. digits];
    }

    /// <summary>Returns the bounds of an item's content. Null if its header is not canonical or it does not fit.</summary>
    private static (bool IsList, int Start, int Stop)? Bounds(byte[] bytes, int at, int end)
    {
        if (at >= end) return null;
        int first = bytes[at++];
        if (first < 0x80) return (false, at - 1, at);
        bool isList = first >= 0xc0;
        int code = first - (isList ? 0xc0 : 0x80);
        BigInteger length = code;
        if (code > 55)
        {
            int digits = code - 55;
            if (digits > end - at || bytes[at] == 0) return null;
            length = new BigInteger(bytes.AsSpan(at, digits), isUnsigned: true, isBigEndian: true);
            if (length < 56) return null;
            at += digits;
        }

        if (length > end - at || (!isList && length == 1 && bytes[at] < 0x80)) return null;
        return (isList, at, at + (int)length);
    }

    private static object? Item(byte[] bytes, ref int at, int end)
    {
        if (Bounds(bytes, at, end) is not var (isList, start, stop)) return null;
        at = isList ? start : stop;
        if (!isList) return bytes[start..stop];

        List<object> items = [];
        while (at < stop)
        {
            if (Item(bytes, ref at, stop) is not { } item) return null;
            items.Add(item);
        }

        return items;
    }
}
