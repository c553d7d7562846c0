using System.Globalization;
using System.Numerics;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Reference;

/// <summary>
/// Recovers the signer of a secp256k1 signature (SEC 1, section 4.1.6), using big integers and textbook formulas.
/// </summary>
internal static class SlowSecp256k1
{
    private static readonly BigInteger P = BigInteger.Pow(2, 256) - BigInteger.Pow(2, 32) - 977;
    private static readonly BigInteger N = Hex("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141");

    private static readonly Point Generator = new(
        Hex("79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"),
        Hex("483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8"), 1);

    /// <summary>The order of the group: every s has a second form, n - s.</summary>
    public static BigInteger Order => N;

    /// <summary>Returns the signer's address, or null if the signature is invalid.</summary>
    /// <param name="hash">32 bytes.</param>
    /// <param name="signature">r, s, and 0 or 1.</param>
    public static byte[]? Recover(byte[] hash, byte[] signature)
    {
        BigInteger r = Number(signature.AsSpan(0, 32)), s = Number(signature.AsSpan(32, 32));
        if (signature[64] > 1 || r.IsZero || r >= N || s.IsZero || s >= N) return null;
        BigInteger square = Mod((r * r * r) + 7), y = BigInteger.ModPow(square, (P + 1) / 4, P);
        if (Mod(y * y) != square) return null;
        if (y.IsEven != (signature[64] == 0)) y = P - y;

        // The key is (s R - hash G) / r.
        BigInteger inverse = BigInteger.ModPow(r, N - 2, N);
        BigInteger ofGenerator = (N - (Number(hash) % N)) * inverse % N, ofNonce = s * inverse % N;
        Point key = new(0, 1, 0);
        for (int bit = 255; bit >= 0; bit--)
        {
            key = Twice(key);
            if (!((ofGenerator >> bit) & 1).IsZero) key = Add(key, Generator);
            if (!((ofNonce >> bit) & 1).IsZero) key = Add(key, new Point(r, y, 1));
        }

        if (key.Z.IsZero) return null;
        BigInteger z = BigInteger.ModPow(key.Z, P - 2, P);
        return SlowKeccak.Hash([.. Bytes(Mod(key.X * z * z)), .. Bytes(Mod(key.Y * z * z * z))])[12..];
    }

    /// <summary>Encodes a number as 32 big-endian bytes.</summary>
    public static byte[] Bytes(BigInteger number)
    {
        byte[] bytes = new byte[32];
        byte[] digits = number.ToByteArray(isUnsigned: true, isBigEndian: true);
        digits.CopyTo(bytes, 32 - digits.Length);
        return bytes;
    }

    public static BigInteger Number(ReadOnlySpan<byte> bytes) => new(bytes, isUnsigned: true, isBigEndian: true);

    /// <summary>Adds two points (x / z^2, y / z^3); z is 0 for the point at infinity.</summary>
    private static Point Add(Point a, Point b)
    {
        if (a.Z.IsZero) return b;
        if (b.Z.IsZero) return a;
        BigInteger aa = Mod(a.Z * a.Z), bb = Mod(b.Z * b.Z);
        BigInteger x = Mod(a.X * bb), y = Mod(a.Y * bb * b.Z);
        BigInteger run = Mod((b.X * aa) - x), rise = Mod((b.Y * aa * a.Z) - y);
        if (run.IsZero) return rise.IsZero ? Twice(a) : new Point(0, 1, 0);
        BigInteger square = Mod(run * run), cube = Mod(square * run), middle = Mod(x * square);
        BigInteger sum = Mod((rise * rise) - (2 * middle) - cube);
        return new Point(sum, Mod((rise * (middle - sum)) - (y * cube)), Mod(a.Z * b.Z * run));
    }

    private static Point Twice(Point a)
    {
        BigInteger run = Mod(2 * a.Y), rise = Mod(3 * a.X * a.X), square = Mod(run * run), middle = Mod(a.X * square);
        BigInteger sum = Mod((rise * rise) - (2 * middle));
        return new Point(sum, Mod((rise * (middle - sum)) - (a.Y * square * run)), Mod(run * a.Z));
    }

    private static BigInteger Mod(BigInteger number)
    {
        BigInteger rest = number % P;
        return rest.Sign < 0 ? rest + P : rest;
    }

    private static BigInteger Hex(string digits) =>
        BigInteger.Parse("0" + digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    private readonly record struct Point(BigInteger X, BigInteger Y, BigInteger Z);
}
