using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace OpSync.Codec.Secp256k1;

/// <summary>The functions of bitcoin-core's libsecp256k1 that OpSync calls.</summary>
/// <remarks>
/// The library comes from the package Secp256k1.Net, whose wrapper is not used. That wrapper prefers a copy on the system to the
/// one in a single-file program, and lets the garbage collector free its ECDH callback during the call.
/// Each method slices its arguments to the sizes that the library reads and writes, so a short buffer throws.
/// </remarks>
internal static unsafe partial class Libsecp256k1
{
    /// <summary>Bytes of a point in the library's own form.</summary>
    public const int PointSize = 64;

    private const string Name = "secp256k1";
    private const int RecoverableSize = 65;
    private const int SignatureSize = 64;

    /// <summary>Bytes of a hash, a secret or a coordinate.</summary>
    private const int ScalarSize = 32;

    /// <summary>SECP256K1_CONTEXT_NONE.</summary>
    private const uint ContextFlags = 1;

    /// <summary>SECP256K1_EC_UNCOMPRESSED.</summary>
    private const uint Uncompressed = 2;

    /// <summary>Shared by all threads, because the library only reads it.</summary>
    private static readonly nint Context = secp256k1_context_create(ContextFlags);

    /// <summary>Computes the point of a secret. Returns false if the secret is zero or too large.</summary>
    public static bool TryCreatePoint(Span<byte> point, ReadOnlySpan<byte> secret) =>
        secp256k1_ec_pubkey_create(Context, point[..PointSize], secret[..ScalarSize]) == 1;

    public static bool TryParsePoint(Span<byte> point, ReadOnlySpan<byte> encoded) =>
        !encoded.IsEmpty && secp256k1_ec_pubkey_parse(Context, point[..PointSize], encoded, (nuint)encoded.Length) == 1;

    /// <summary>Writes 04, x and y.</summary>
    public static void WriteUncompressed(Span<byte> encoded, ReadOnlySpan<byte> point)
    {
        nuint size = NodePublicKey.UncompressedSize;
        _ = secp256k1_ec_pubkey_serialize(Context, encoded[..(int)size], ref size, point[..PointSize], Uncompressed);
    }

    /// <summary>Whether the point signed the hash. A high s is refused.</summary>
    /// <param name="scalars">r and s.</param>
    public static bool Verify(ReadOnlySpan<byte> point, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> scalars)
    {
        Span<byte> signature = stackalloc byte[SignatureSize];
        return secp256k1_ecdsa_signature_parse_compact(Context, signature, scalars[..SignatureSize]) == 1
            && secp256k1_ecdsa_verify(Context, signature, hash[..ScalarSize], point[..PointSize]) == 1;
    }

    /// <summary>Whether the point signed the hash, with a low or a high s.</summary>
    public static bool VerifyDer(ReadOnlySpan<byte> point, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> der)
    {
        Span<byte> signature = stackalloc byte[SignatureSize];
        if (der.IsEmpty || secp256k1_ecdsa_signature_parse_der(Context, signature, der, (nuint)der.Length) != 1) return false;
        _ = secp256k1_ecdsa_signature_normalize(Context, signature, signature);
        return secp256k1_ecdsa_verify(Context, signature, hash[..ScalarSize], point[..PointSize]) == 1;
    }

    /// <summary>Recovers the point that signed the hash.</summary>
    public static bool TryRecover(Span<byte> point, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> scalars, byte recoveryId)
    {
        // The library aborts the process for a larger ID.
        ArgumentOutOfRangeException.ThrowIfGreaterThan(recoveryId, 3);
        Span<byte> signature = stackalloc byte[RecoverableSize];
        return secp256k1_ecdsa_recoverable_signature_parse_compact(Context, signature, scalars[..SignatureSize], recoveryId) == 1
            && secp256k1_ecdsa_recover(Context, point[..PointSize], signature, hash[..ScalarSize]) == 1;
    }

    /// <summary>Writes r and s. Returns false if the secret is zero or too large.</summary>
    public static bool TrySign(Span<byte> scalars, out int recoveryId, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> secret)
    {
        recoveryId = 0;
        Span<byte> signature = stackalloc byte[RecoverableSize];
        return secp256k1_ecdsa_sign_recoverable(Context, signature, hash[..ScalarSize], secret[..ScalarSize], 0, 0) == 1
            && secp256k1_ecdsa_recoverable_signature_serialize_compact(
                Context, scalars[..SignatureSize], out recoveryId, signature) == 1;
    }

    /// <summary>Writes a signature in DER. Returns false if the secret is zero or too large, or if it does not fit.</summary>
    public static bool TrySignDer(Span<byte> der, out int written, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> secret)
    {
        Span<byte> signature = stackalloc byte[SignatureSize];
        nuint size = (nuint)der.Length;
        bool isSigned = !der.IsEmpty
            && secp256k1_ecdsa_sign(Context, signature, hash[..ScalarSize], secret[..ScalarSize], 0, 0) == 1
            && secp256k1_ecdsa_signature_serialize_der(Context, der, ref size, signature) == 1;
        written = isSigned ? (int)size : 0;
        return isSigned;
    }

    /// <summary>Multiplies a point by a secret in constant time. Returns false if the secret is zero or too large.</summary>
    /// <param name="compressed">Receives 02 or 03, and x, instead of their hash.</param>
    public static bool TryMultiply(Span<byte> compressed, ReadOnlySpan<byte> point, ReadOnlySpan<byte> secret) =>
        secp256k1_ecdh(
            Context, compressed[..NodePublicKey.CompressedSize], point[..PointSize], secret[..ScalarSize], &Compress, 0) == 1;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Compress(byte* output, byte* x, byte* y, void* data)
    {
        output[0] = (byte)(2 + (y[ScalarSize - 1] & 1));
        new ReadOnlySpan<byte>(x, ScalarSize).CopyTo(new Span<byte>(output + 1, ScalarSize));
        return 1;
    }

    [LibraryImport(Name)]
    private static partial nint secp256k1_context_create(uint flags);

    [LibraryImport(Name)]
    private static partial int secp256k1_ec_pubkey_create(nint context, Span<byte> point, ReadOnlySpan<byte> secret);

    [LibraryImport(Name)]
    private static partial int secp256k1_ec_pubkey_parse(nint context, Span<byte> point, ReadOnlySpan<byte> input, nuint size);

    [LibraryImport(Name)]
    private static partial int secp256k1_ec_pubkey_serialize(
        nint context, Span<byte> output, ref nuint size, ReadOnlySpan<byte> point, uint flags);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_signature_parse_compact(
        nint context, Span<byte> signature, ReadOnlySpan<byte> input);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_signature_parse_der(
        nint context, Span<byte> signature, ReadOnlySpan<byte> input, nuint size);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_signature_serialize_der(
        nint context, Span<byte> output, ref nuint size, ReadOnlySpan<byte> signature);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_signature_normalize(
        nint context, Span<byte> output, ReadOnlySpan<byte> signature);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_verify(
        nint context, ReadOnlySpan<byte> signature, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> point);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_sign(
        nint context, Span<byte> signature, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> secret, nint nonceFunction, nint data);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_sign_recoverable(
        nint context, Span<byte> signature, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> secret, nint nonceFunction, nint data);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_recoverable_signature_parse_compact(
        nint context, Span<byte> signature, ReadOnlySpan<byte> input, int recoveryId);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_recoverable_signature_serialize_compact(
        nint context, Span<byte> output, out int recoveryId, ReadOnlySpan<byte> signature);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdsa_recover(
        nint context, Span<byte> point, ReadOnlySpan<byte> signature, ReadOnlySpan<byte> hash);

    [LibraryImport(Name)]
    private static partial int secp256k1_ecdh(
        nint context,
        Span<byte> output,
        ReadOnlySpan<byte> point,
        ReadOnlySpan<byte> secret,
        delegate* unmanaged[Cdecl]<byte*, byte*, byte*, void*, int> hashFunction,
        nint data);
}
