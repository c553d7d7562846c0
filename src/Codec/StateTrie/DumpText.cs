using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Parses dump values: decimal numbers, and hex with optional <c>0x</c> and leading zeros.</summary>
internal static class DumpText
{
    /// <summary>Decimal digits of the largest number.</summary>
    private const int DigitsMax = 78;

    /// <summary>Reads a number: hex after <c>0x</c>, else decimal.</summary>
    public static bool TryReadNumber(ReadOnlySpan<byte> text, out UInt256 number)
    {
        if (text.StartsWith("0x"u8)) return TryReadHex(text, out number);
        number = default;
        Span<char> digits = stackalloc char[DigitsMax];
        if (text.Length > DigitsMax) return false;
        digits = digits[..Encoding.Latin1.GetChars(text, digits)];
        if (!BigInteger.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out BigInteger value)) return false;
        Span<byte> bytes = stackalloc byte[UInt256.Size];
        bytes.Clear();
        if (!value.TryWriteBytes(bytes, out _, isUnsigned: true)) return false;
        number = UInt256.ReadLittleEndian(bytes);
        return true;
    }

    /// <summary>Reads a number in hex of any length up to 32 bytes.</summary>
    public static bool TryReadHex(ReadOnlySpan<byte> text, out UInt256 number)
    {
        number = default;
        text = WithoutPrefix(text);
        if (text.Length is 0 or > 2 * UInt256.Size) return false;
        Span<byte> digits = stackalloc byte[2 * UInt256.Size];
        Span<byte> bytes = stackalloc byte[UInt256.Size];
        digits.Fill((byte)'0');
        text.CopyTo(digits[^text.Length..]);
        if (!TryDecode(digits, bytes)) return false;
        number = UInt256.ReadBigEndian(bytes);
        return true;
    }

    /// <summary>Reads 32 bytes.</summary>
    public static bool TryReadHash(ReadOnlySpan<byte> text, out Hash32 hash)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        bool isHash = TryDecode(WithoutPrefix(text), bytes);
        hash = isHash ? new Hash32(bytes) : default;
        return isHash;
    }

    /// <summary>Reads 20 bytes.</summary>
    public static bool TryReadAddress(ReadOnlySpan<byte> text, out Address address)
    {
        Span<byte> bytes = stackalloc byte[Address.Size];
        bool isAddress = TryDecode(WithoutPrefix(text), bytes);
        address = isAddress ? new Address(bytes) : default;
        return isAddress;
    }

    /// <summary>Reads any number of bytes.</summary>
    public static bool TryReadBytes(ReadOnlySpan<byte> text, out byte[]? bytes)
    {
        text = WithoutPrefix(text);
        bytes = new byte[text.Length / 2];
        return TryDecode(text, bytes);
    }

    private static ReadOnlySpan<byte> WithoutPrefix(ReadOnlySpan<byte> text) => text.StartsWith("0x"u8) ? text[2..] : text;

    private static bool TryDecode(ReadOnlySpan<byte> digits, Span<byte> target) =>
        digits.Length == 2 * target.Length
        && Convert.FromHexString(digits, target, out _, out int written) == OperationStatus.Done
        && written == target.Length;
}
