namespace OpSync.Libp2p.Swarms;

/// <summary>
/// Serves one inbound stream. When the handler returns, the stream is half-closed and ends once the remote closes its half. If it
/// throws, the stream is reset.
/// </summary>
/// <param name="request">The stream and the peer that opened it.</param>
/// <param name="cancellationToken">Canceled when the connection ends.</param>
public delegate ValueTask ProtocolHandler(InboundStream request, CancellationToken cancellationToken);
