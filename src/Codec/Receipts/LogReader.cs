using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Receipts;

/// <summary>Zero-copy reader for the logs of a receipt, each <c>[address, [topic, ...], data]</c>.</summary>
/// <param name="items">The items of the list, without its header.</param>
public ref struct LogReader(ReadOnlySpan<byte> items)
{
    private const int TopicsMax = 4;

    private RlpReader _items = new(items);

    /// <summary>True after the last log.</summary>
    public readonly bool IsEnd => _items.IsEnd;

    /// <summary>Number of bytes that have not been read.</summary>
    public readonly int Remaining => _items.Rest.Length;

    /// <summary>Reads the next log.</summary>
    /// <returns>False at the end and where it has another form.</returns>
    public bool TryRead(out LogView log)
    {
        log = default;
        if (!_items.TryReadList(out RlpReader fields)
            || !fields.TryReadString(out ReadOnlySpan<byte> address, Address.Size) || address.Length != Address.Size
            || !fields.TryReadList(out RlpReader topics))
        {
            return false;
        }

        ReadOnlySpan<byte> all = topics.Rest;
        for (int count = 0; !topics.IsEnd; count++)
        {
            if (count == TopicsMax || !topics.TryReadString(out ReadOnlySpan<byte> topic, Hash32.Size)
                || topic.Length != Hash32.Size)
            {
                return false;
            }
        }

        if (!fields.TryReadString(out ReadOnlySpan<byte> data) || !fields.IsEnd) return false;
        log = new LogView(address, all, data);
        return true;
    }

    /// <summary>Whether every log has the right form.</summary>
    internal static bool IsWellFormed(ReadOnlySpan<byte> items)
    {
        LogReader reader = new(items);
        while (!reader.IsEnd)
        {
            if (!reader.TryRead(out _)) return false;
        }

        return true;
    }
}
