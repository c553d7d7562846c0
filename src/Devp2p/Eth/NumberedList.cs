using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>The envelope of all requests and responses: a request ID and a list.</summary>
internal static class NumberedList
{
    public static bool TryRead(ReadOnlySpan<byte> message, out ulong requestId, out RlpReader items)
    {
        items = default;
        return TryReadStart(message, out requestId, out RlpReader rest) && rest.TryReadList(out items) && rest.IsEnd;
    }

    /// <summary>Reads the number alone; anything may follow it.</summary>
    public static bool TryReadId(ReadOnlySpan<byte> message, out ulong requestId) => TryReadStart(message, out requestId, out _);

    public static byte[] Write(ulong requestId, ReadOnlySpan<byte> items) =>
        RlpItem.ListOf(RlpItem.Of(requestId), RlpItem.ListOf(items));

    private static bool TryReadStart(ReadOnlySpan<byte> message, out ulong requestId, out RlpReader rest)
    {
        requestId = 0;
        RlpReader reader = new(message);
        return reader.TryReadList(out rest) && reader.IsEnd && rest.TryReadUInt64(out requestId);
    }
}
