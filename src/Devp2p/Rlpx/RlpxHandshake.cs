using System.Buffers.Binary;
using OpSync.Codec.Secp256k1;

namespace OpSync.Devp2p.Rlpx;

/// <summary>Upgrades a stream to an authenticated RLPx connection.</summary>
internal static class RlpxHandshake
{
    /// <summary>Runs the handshake as the initiator.</summary>
    /// <param name="transport">The stream. The connection takes ownership; on failure it is closed.</param>
    public static ValueTask<(RlpxConnection? Connection, EndCause Fault)> DialAsync(
        Stream transport, NodeKey key, NodePublicKey remote, RlpxOptions options, TimeProvider time,
        CancellationToken cancellationToken) =>
        GuardAsync(transport, async () =>
        {
            using NodeKey ephemeralKey = NodeKey.Create();
            HandshakeCore core = HandshakeCore.Create(key, ephemeralKey);
            byte[] auth = core.WriteAuth(remote);
            await transport.WriteAsync(auth, cancellationToken);
            await transport.FlushAsync(cancellationToken);
            return await ReadAsync(transport, cancellationToken) is { } ack && core.TryFinish(auth, ack, out FrameCodec? codec)
                ? new RlpxConnection(transport, codec, remote, options, time) : null;
        });

    /// <summary>Runs the handshake as the recipient.</summary>
    public static ValueTask<(RlpxConnection? Connection, EndCause Fault)> AcceptAsync(
        Stream transport, NodeKey key, RlpxOptions options, TimeProvider time, CancellationToken cancellationToken) =>
        GuardAsync(transport, async () =>
        {
            if (await ReadAsync(transport, cancellationToken) is not { } auth) return null;
            using NodeKey ephemeralKey = NodeKey.Create();
            HandshakeCore core = HandshakeCore.Create(key, ephemeralKey);
            if (!core.TryRespond(auth, out NodePublicKey? remote, out byte[]? ack, out FrameCodec? codec)) return null;
            await transport.WriteAsync(ack, cancellationToken);
            await transport.FlushAsync(cancellationToken);
            return new RlpxConnection(transport, codec, remote, options, time);
        });

    private static async ValueTask<(RlpxConnection? Connection, EndCause Fault)> GuardAsync(
        Stream transport, Func<ValueTask<RlpxConnection?>> run)
    {
        RlpxConnection? connection = null;
        try
        {
            connection = await run();
            return (connection, EndCause.BadHandshake);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return (null, EndCause.HungUp);
        }
        finally
        {
            if (connection is null) await transport.DisposeAsync();
        }
    }

    /// <summary>Reads a message and not a byte more: what follows are frames.</summary>
    private static async ValueTask<byte[]?> ReadAsync(Stream transport, CancellationToken cancellationToken)
    {
        byte[] head = new byte[HandshakeMessage.HeadSize];
        await transport.ReadExactlyAsync(head, cancellationToken);
        int size = BinaryPrimitives.ReadUInt16BigEndian(head);
        if (size is < HandshakeMessage.BodySizeMin or > HandshakeMessage.BodySizeMax) return null;
        byte[] message = new byte[HandshakeMessage.HeadSize + size];
        head.CopyTo(message, 0);
        await transport.ReadExactlyAsync(message.AsMemory(HandshakeMessage.HeadSize), cancellationToken);
        return message;
    }
}
