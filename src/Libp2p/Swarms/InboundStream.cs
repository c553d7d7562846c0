using System.Net;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Streams;

namespace OpSync.Libp2p.Swarms;

/// <summary>A stream opened by a remote, positioned at the first byte of its protocol. The swarm owns the stream.</summary>
/// <param name="Stream">Readable and writable; half-close it when done. A handler need not dispose it.</param>
/// <param name="Peer">The authenticated peer that opened it.</param>
/// <param name="Protocol">The negotiated protocol ID.</param>
/// <param name="Connection">The connection's <see cref="ConnectionInfo.Id"/>.</param>
public readonly record struct InboundStream(
    Libp2pStream Stream, PeerId Peer, IPAddress RemoteIp, string Protocol, long Connection);
