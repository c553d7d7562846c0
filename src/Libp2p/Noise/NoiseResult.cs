using System.Diagnostics.CodeAnalysis;
using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Noise;

/// <summary>Result of a handshake. The channel and key are set only for <see cref="NoiseVerdict.Ok"/>.</summary>
/// <param name="Channel">The encrypted channel, which owns the transport.</param>
/// <param name="RemoteKey">The remote's authenticated key.</param>
/// <param name="Remote">
/// The remote's ID. After <see cref="NoiseVerdict.PeerIdMismatch"/>, the peer that responded instead.
/// </param>
/// <param name="Muxer">The muxer negotiated in the handshake; null if multistream-select must negotiate it.</param>
public sealed record NoiseResult(
    NoiseVerdict Verdict, SecureChannel? Channel, PublicKey? RemoteKey, PeerId? Remote, string? Muxer)
{
    [MemberNotNullWhen(true, nameof(Channel), nameof(RemoteKey), nameof(Remote))]
    public bool IsOk => Verdict == NoiseVerdict.Ok;
}
