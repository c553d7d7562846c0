namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>Writes messages as <see cref="MessageReader"/> reads them.</summary>
internal static class MessageWriter
{
    public static byte[] Ping(RequestId id, ulong seq) => Write(MessageType.Ping, id, RlpItem.Of(seq));

    /// <param name="recipient">Where PING came from.</param>
    public static byte[] Pong(RequestId id, ulong seq, UdpAddress recipient)
    {
        byte[] ip = recipient.ToEndPoint().Address.GetAddressBytes();
        return Write(MessageType.Pong, id, [.. RlpItem.Of(seq), .. RlpItem.Of(ip), .. RlpItem.Of(recipient.Port)]);
    }

    public static byte[] FindNode(RequestId id, IEnumerable<int> distances) =>
        Write(MessageType.FindNode, id, RlpItem.ListOf([.. distances.SelectMany(static d => RlpItem.Of((ulong)d))]));

    /// <summary>Writes one NODES packet.</summary>
    /// <param name="total">Number of packets in the response.</param>
    /// <param name="records">Concatenated RLP records.</param>
    public static byte[] Nodes(RequestId id, int total, ReadOnlySpan<byte> records) =>
        Write(MessageType.Nodes, id, [.. RlpItem.Of((ulong)total), .. RlpItem.ListOf(records)]);

    /// <summary>Writes an empty TALKRESP, because no subprotocol is supported.</summary>
    public static byte[] TalkResponse(RequestId id) => Write(MessageType.TalkResponse, id, RlpItem.Of([]));

    private static byte[] Write(MessageType type, RequestId id, ReadOnlySpan<byte> items) =>
        [(byte)type, .. RlpItem.ListOf(id.ToRlp(), items)];
}
