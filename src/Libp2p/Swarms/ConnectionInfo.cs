using System.Net;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Libp2p.Swarms;

/// <summary>Describes a connection.</summary>
/// <param name="Id">Increasing ID, unique within the process.</param>
/// <param name="Peer">The authenticated peer.</param>
/// <param name="Address">The remote socket's address, or the dialed address.</param>
/// <param name="RemoteIp">The remote socket's IP address.</param>
/// <param name="IsInbound">True if the remote opened it.</param>
/// <param name="Since">When it was established.</param>
public sealed record ConnectionInfo(
    long Id, PeerId Peer, Multiaddr Address, IPAddress RemoteIp, bool IsInbound, DateTimeOffset Since);
