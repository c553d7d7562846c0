using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;

namespace OpSync.Codec.OpStack;

/// <summary>The sequencer's signature on a block (op-service/signer).</summary>
/// <remarks>
/// <code>
/// signed hash = keccak(domain (32 zero bytes) || chain id (32, big-endian) || keccak(SSZ, envelope included))
/// signature   = r (32) || s (32) || recovery id (0 or 1)
/// </code>
/// </remarks>
public static class BlockSignature
{
    /// <summary>Bytes of a signature.</summary>
    public const int Size = Secp256k1Ecdsa.SignatureSize;

    private const int WordSize = 32;

    /// <summary>The hash that a sequencer signs.</summary>
    /// <param name="ssz">The payload, with its envelope from version 3 on.</param>
    public static Hash32 HashOf(ulong chainId, ReadOnlySpan<byte> ssz)
    {
        Span<byte> signed = stackalloc byte[3 * WordSize];
        signed.Clear();
        BinaryPrimitives.WriteUInt64BigEndian(signed[((2 * WordSize) - sizeof(ulong))..], chainId);
        Keccak256.Hash(ssz).Bytes.CopyTo(signed[(2 * WordSize)..]);
        return Keccak256.Hash(signed);
    }

    /// <summary>Recovers the signer of a block.</summary>
    /// <returns>False if the signature is invalid.</returns>
    public static bool TryRecover(ulong chainId, ReadOnlySpan<byte> ssz, ReadOnlySpan<byte> signature, out Address signer) =>
        Secp256k1Ecdsa.TryRecoverAddress(HashOf(chainId, ssz).Bytes, signature, out signer);
}
