using System.Buffers;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Identify;

/// <summary>Serves identify requests and identifies each new connection (libp2p identify spec). Run by the swarm.</summary>
internal sealed class IdentifyService(
    Swarm swarm, SwarmOptions options, PublicKey key, SwarmEvents events, TimeProvider time)
{
    public const string ProtocolId = "/ipfs/id/1.0.0";
    public const string PushProtocolId = "/ipfs/id/push/1.0.0";

    private static readonly string[] RequestProtocols = [ProtocolId];

    /// <summary>Sends our identify message. Resets the stream if the peer exceeds the rate limit.</summary>
    public async ValueTask ServeAsync(InboundStream request, CancellationToken cancellationToken)
    {
        if (swarm.Find(request.Peer, request.Connection) is not { } connection || !connection.MayRequestIdentify())
        {
            request.Stream.Reset();
            return;
        }
        using Deadline deadline = new(options.IdentifyTimeout, time, cancellationToken);
        byte[] message = IdentifyMessage.Encode(
            new IdentifyInfo
            {
                ProtocolVersion = Swarm.ProtocolVersion,
                AgentVersion = options.AgentVersion,
                Protocols = [.. swarm.Protocols],
                ListenAddresses = [.. swarm.ListenAddresses.Select(static a => a.WithoutPeerId())],
                ObservedAddress = connection.Info.Address,
            },
            key);
        await request.Stream.WriteAsync(message, deadline.Token);
    }

    /// <summary>Reads an identify push. Resets the stream unread if the peer exceeds the rate limit.</summary>
    public async ValueTask ReceivePushAsync(InboundStream request, CancellationToken cancellationToken)
    {
        if (swarm.Find(request.Peer, request.Connection) is not { } connection || !connection.MayPush())
        {
            request.Stream.Reset();
            return;
        }
        await ReadAsync(connection, request.Stream, isPush: true, cancellationToken);
    }

    /// <summary>Requests identify on a new connection. On failure the peer remains unidentified.</summary>
    public async Task RequestAsync(Connection connection)
    {
        try
        {
            OpenResult open = await swarm.OpenStreamAsync(connection, RequestProtocols, optimistic: false, connection.Ended);
            if (!open.IsOpened)
                return;
            await using (open.Stream)
            {
                await open.Stream.CloseWriteAsync(connection.Ended);
                await ReadAsync(connection, open.Stream, isPush: false, connection.Ended);
            }
        }
        catch (OperationCanceledException)
        {
            // The connection ended first.
        }
        catch (IOException)
        {
            // Reset by the peer.
        }
    }

    private async ValueTask ReadAsync(
        Connection connection, Libp2pStream stream, bool isPush, CancellationToken cancellationToken)
    {
        using Deadline deadline = new(options.IdentifyTimeout, time, cancellationToken);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(IdentifyMessage.SizeMax + 1);
        try
        {
            int length = await ReadUpToAsync(stream, buffer.AsMemory(0, IdentifyMessage.SizeMax + 1), deadline);
            PeerId peer = connection.Info.Peer;
            if (!connection.TryApplyIdentify(buffer.AsSpan(0, length), isPush, out IdentifyInfo info))
                return;
            await events.PostAsync(observer => observer.Identified(peer, info));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Reads to the end of the stream. If the peer leaves it open, returns what has arrived by the deadline.</summary>
    private static async ValueTask<int> ReadUpToAsync(Libp2pStream stream, Memory<byte> buffer, Deadline deadline)
    {
        int length = 0;
        try
        {
            while (length < buffer.Length && await stream.ReadAsync(buffer[length..], deadline.Token) is var read and > 0)
                length += read;
        }
        catch (OperationCanceledException) when (deadline.HasPassed)
        {
            LimitMetrics.Refused(nameof(SwarmOptions.IdentifyTimeout));   // what is there is decoded
        }
        return length;
    }
}
