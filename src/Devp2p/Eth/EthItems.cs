using OpSync.Codec.Rlp;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>The raw headers, bodies or receipts of a peer's response. Owns the message buffer.</summary>
public sealed class EthItems : IDisposable
{
    private readonly int[] _starts;   // with one entry more, for the end of the last item
    private RlpxMessage _message;

    private EthItems(RlpxMessage message, int[] starts)
    {
        _message = message;
        _starts = starts;
    }

    public int Count => _starts.Length - 1;

    /// <summary>An item: an RLP list. Its content is not checked. It is gone when this is disposed of.</summary>
    public ReadOnlyMemory<byte> this[int index] => _message.Payload[_starts[index].._starts[index + 1]];

    public void Dispose()
    {
        _message.Dispose();
        _message = default;
    }

    /// <summary>Parses a response. Returns null if it is malformed.</summary>
    /// <param name="message">On success, ownership passes to the result.</param>
    /// <param name="countMax">Number of items requested; more make the response invalid.</param>
    internal static EthItems? Read(RlpxMessage message, int countMax)
    {
        ReadOnlySpan<byte> bytes = message.Payload.Span;
        if (!NumberedList.TryRead(bytes, out _, out RlpReader list)) return null;

        // The list ends the message, so its remaining length gives each item's offset.
        int count = 0;
        for (RlpReader items = list; !items.IsEnd; count++)
        {
            if (count == countMax || !items.TryReadList(out _)) return null;
        }

        int[] starts = new int[count + 1];
        for (int i = 0; i < starts.Length; i++)
        {
            starts[i] = bytes.Length - list.Rest.Length;
            list.TryReadList(out _);
        }

        return new EthItems(message, starts);
    }
}
