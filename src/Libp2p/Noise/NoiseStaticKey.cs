using System.Runtime.CompilerServices;
using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Noise;

/// <summary>
/// The signed Noise static key of a local identity, created on first use and cached for the identity's lifetime.
/// </summary>
/// <remarks>
/// The libp2p noise spec allows one key per process instead of one per session ("Static Key Authentication"). This saves a key
/// generation and a signature per inbound handshake, which unauthenticated peers can trigger. The ephemeral keys provide forward
/// secrecy.
/// </remarks>
internal sealed class NoiseStaticKey
{
    private static readonly ConditionalWeakTable<PeerIdentity, NoiseStaticKey> Keys = [];

    internal NoiseStaticKey(PeerIdentity identity)
    {
        Pair = DhKeyPair.Create();
        Signature = identity.Sign(SignedText(Pair.PublicKey));
    }

    public DhKeyPair Pair { get; }

    /// <summary>The identity's signature over <see cref="SignedText"/>.</summary>
    public byte[] Signature { get; }

    public static NoiseStaticKey For(PeerIdentity identity) => Keys.GetValue(identity, static i => new NoiseStaticKey(i));

    /// <summary>
    /// What an identity signs: a prefix and the static key (libp2p noise spec, "The libp2p Handshake Payload").
    /// </summary>
    public static byte[] SignedText(ReadOnlySpan<byte> staticKey) => [.. "noise-libp2p-static-key:"u8, .. staticKey];
}
