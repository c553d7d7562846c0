using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p;

/// <summary>Messages of this project: event ids 9000 to 9999.</summary>
internal static partial class Log
{
    [LoggerMessage(9000, LogLevel.Information, "Discovery is listening on {Address} with {Count} bootnodes")]
    public static partial void Started(ILogger logger, EndPoint address, int count);

    [LoggerMessage(9001, LogLevel.Information, "Discovery connected to the network")]
    public static partial void Reached(ILogger logger);

    [LoggerMessage(9002, LogLevel.Warning, "Discovery has no responsive nodes; retrying {Count} bootnodes")]
    public static partial void Alone(ILogger logger, int count);

    [LoggerMessage(9003, LogLevel.Information, "The local node record changed: {Record}")]
    public static partial void RecordChanged(ILogger logger, string record);

    [LoggerMessage(9004, LogLevel.Warning, "Failed to resolve bootnode {Host}; retrying later: {Reason}")]
    public static partial void Unresolved(ILogger logger, string host, string reason);

    [LoggerMessage(9005, LogLevel.Debug, "Failed to send a datagram to {Address}: {Reason}")]
    public static partial void SendFailed(ILogger logger, string address, SocketError reason);

    [LoggerMessage(9006, LogLevel.Warning, "Discovery failed to receive a datagram; retrying after a delay: {Reason}")]
    public static partial void ReceiveFailed(ILogger logger, string reason);

    [LoggerMessage(9007, LogLevel.Error, "A discovery step failed")]
    public static partial void StepFailed(ILogger logger, Exception exception);

    [LoggerMessage(9500, LogLevel.Debug, "Connected to devp2p peer {NodeId} ({Client}), inbound: {IsInbound}")]
    public static partial void Connected(ILogger logger, string client, Hash32 nodeId, bool isInbound);

    [LoggerMessage(9501, LogLevel.Debug, "Connection to devp2p peer {NodeId} closed: {End}")]
    public static partial void Ended(ILogger logger, Hash32 nodeId, ConnectionEnd end);

    [LoggerMessage(9502, LogLevel.Debug, "Failed to establish a devp2p connection: {End}")]
    public static partial void Refused(ILogger logger, ConnectionEnd end);

    [LoggerMessage(9503, LogLevel.Error, "Failed to read blocks for a devp2p peer")]
    public static partial void ServingFailed(ILogger logger, Exception exception);

    [LoggerMessage(9504, LogLevel.Error, "A devp2p connection observer failed")]
    public static partial void ObserverFailed(ILogger logger, Exception exception);
}
