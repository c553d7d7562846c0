using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Libp2p;

/// <summary>Messages of this project: event ids 2000 to 2999.</summary>
internal static partial class Log
{
    [LoggerMessage(2000, LogLevel.Information, "Listening on {Address}")]
    public static partial void Listening(ILogger logger, Multiaddr address);

    [LoggerMessage(2001, LogLevel.Debug, "Connected to {PeerId} at {Address}, inbound: {IsInbound}")]
    public static partial void Connected(ILogger logger, PeerId peerId, Multiaddr address, bool isInbound);

    [LoggerMessage(2002, LogLevel.Debug, "Connection to {PeerId} at {Address} closed: {Reason}")]
    public static partial void Disconnected(ILogger logger, PeerId peerId, Multiaddr address, string reason);

    [LoggerMessage(2003, LogLevel.Debug, "Rejected inbound connection from {Address}: {Reason}")]
    public static partial void InboundRefused(ILogger logger, IPAddress address, string reason);

    [LoggerMessage(2004, LogLevel.Error, "Handler of {Protocol} failed")]
    public static partial void HandlerFailed(ILogger logger, string protocol, Exception exception);

    [LoggerMessage(2005, LogLevel.Error, "A swarm observer failed")]
    public static partial void ObserverFailed(ILogger logger, Exception exception);

    [LoggerMessage(2006, LogLevel.Warning, "Failed to accept a connection on {Address}; retrying after a delay: {Reason}")]
    public static partial void AcceptFailed(ILogger logger, Multiaddr address, string reason);

    [LoggerMessage(2007, LogLevel.Warning, "{Count} handlers were still running when the swarm was disposed")]
    public static partial void HandlersLeft(ILogger logger, int count);

    [LoggerMessage(2008, LogLevel.Critical, "A listener or connection of the swarm failed")]
    public static partial void WorkFailed(ILogger logger, Exception exception);

    [LoggerMessage(2009, LogLevel.Warning,
        "The peer access list is full with {Rules} rules; evicting those that expire first, so some bans end early")]
    public static partial void AccessListFull(ILogger logger, int rules);

    [LoggerMessage(2050, LogLevel.Error, "Failed to validate a gossip message on topic {Topic}")]
    public static partial void ValidationFailed(ILogger logger, string topic, Exception exception);

    [LoggerMessage(2051, LogLevel.Critical, "A gossipsub component failed")]
    public static partial void GossipFailed(ILogger logger, Exception exception);

    [LoggerMessage(2052, LogLevel.Debug, "Gossip stream to {PeerId} closed")]
    public static partial void GossipStreamEnded(ILogger logger, PeerId peerId);
}
