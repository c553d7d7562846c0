using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>
/// The part of a handshake's authdata that authenticates the initiator (discv5-wire, "Handshake Message Packet").
/// </summary>
/// <remarks>
/// <code>
/// ┌ initiator's id ┬ 64 ┬ 33 ┬ signature ┬ ephemeral key ┬ record
/// │       32       │  1 │  1 │    64     │      33       │
///                                 └ over: text, head of WHOAREYOU, ephemeral key, recipient's id
/// </code>
/// </remarks>
internal static class IdentityProof
{
    /// <summary>Bytes of authdata up to the record.</summary>
    public const int AuthSize = EphemeralOffset + NodePublicKey.CompressedSize;

    private const int SizesOffset = Hash32.Size;
    private const int SignatureOffset = SizesOffset + 2;
    private const int EphemeralOffset = SignatureOffset + NodePublicKey.SignatureSize;

    public static void Write(
        Span<byte> authData, NodeKey key, NodePublicKey ephemeral, ReadOnlySpan<byte> challenge, in Hash32 recipient)
    {
        key.PublicKey.Id.CopyTo(authData);
        authData[SizesOffset] = NodePublicKey.SignatureSize;
        authData[SizesOffset + 1] = NodePublicKey.CompressedSize;
        ephemeral.WriteCompressed(authData[EphemeralOffset..]);
        key.Sign(Hash(challenge, EphemeralIn(authData), recipient), authData.Slice(SignatureOffset, NodePublicKey.SignatureSize));
    }

    public static bool TryRead(
        ReadOnlySpan<byte> authData, NodePublicKey key, ReadOnlySpan<byte> challenge, in Hash32 recipient,
        [NotNullWhen(true)] out NodePublicKey? ephemeral)
    {
        ephemeral = null;
        ReadOnlySpan<byte> signature = authData.Slice(SignatureOffset, NodePublicKey.SignatureSize);
        return authData[SizesOffset..SignatureOffset] is [NodePublicKey.SignatureSize, NodePublicKey.CompressedSize]
            && key.Verify(Hash(challenge, EphemeralIn(authData), recipient), signature)
            && NodePublicKey.TryRead(EphemeralIn(authData), out ephemeral);
    }

    private static ReadOnlySpan<byte> EphemeralIn(ReadOnlySpan<byte> authData) => authData[EphemeralOffset..AuthSize];

    private static byte[] Hash(ReadOnlySpan<byte> challenge, ReadOnlySpan<byte> ephemeral, in Hash32 recipient) =>
        SHA256.HashData([.. "discovery v5 identity proof"u8, .. challenge, .. ephemeral, .. recipient.Bytes]);
}
