using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace OpSync.Codec.Secp256k1;

/// <summary>Calls libsecp256k1's ECDH function, and returns the shared point instead of its hash.</summary>
/// <remarks>
/// Secp256k1.Net 2.0.0 wraps the hash callback in a delegate that it does not keep alive. In ReadyToRun code, a garbage
/// collection during the call frees the delegate and crashes the process.
/// </remarks>
internal static unsafe class NativeEcdh
{
    private const int CoordinateSize = 32;

    /// <summary>SECP256K1_CONTEXT_NONE.</summary>
    private const uint ContextFlags = 1;

    private static readonly nint Library = NativeLibrary.Load("secp256k1", typeof(NativeEcdh).Assembly, searchPath: null);

    /// <summary>Shared by all threads, because the library only reads it.</summary>
    private static readonly nint Context =
        ((delegate* unmanaged[Cdecl]<uint, nint>)NativeLibrary.GetExport(Library, "secp256k1_context_create"))(ContextFlags);

    /// <summary>The parameters are the context, the output, the point, the scalar, the hash function and its data.</summary>
    private static readonly delegate* unmanaged[Cdecl]<nint, byte*, byte*, byte*, void*, void*, int> Ecdh =
        (delegate* unmanaged[Cdecl]<nint, byte*, byte*, byte*, void*, void*, int>)NativeLibrary.GetExport(
            Library, "secp256k1_ecdh");

    /// <summary>Multiplies a point by a secret in constant time. Returns false if the secret is zero or too large.</summary>
    /// <param name="compressed">Receives 33 bytes: 02 or 03, and x.</param>
    public static bool TryMultiply(NodePublicKey point, ReadOnlySpan<byte> secret, Span<byte> compressed)
    {
        delegate* unmanaged[Cdecl]<byte*, byte*, byte*, void*, int> hash = &WriteCompressed;
        fixed (byte* output = compressed[..NodePublicKey.CompressedSize])
        fixed (byte* nativePoint = point.NativeForm)
        fixed (byte* scalar = secret[..NodeKey.SecretSize])
        {
            return Ecdh(Context, output, nativePoint, scalar, hash, null) == 1;
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int WriteCompressed(byte* output, byte* x, byte* y, void* data)
    {
        output[0] = (byte)(2 + (y[CoordinateSize - 1] & 1));
        new ReadOnlySpan<byte>(x, CoordinateSize).CopyTo(new Span<byte>(output + 1, CoordinateSize));
        return 1;
    }
}
