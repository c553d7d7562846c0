using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>A WHOAREYOU that we sent, retained until the handshake arrives or times out.</summary>
/// <param name="Packet">The packet as sent. It is resent unchanged, because the remote signs the first one it receives.</param>
/// <param name="Head">Its unmasked header, which the handshake refers to.</param>
internal sealed record Challenge(byte[] Packet, byte[] Head, NodeRecord? Record, TimeSpan Deadline);
