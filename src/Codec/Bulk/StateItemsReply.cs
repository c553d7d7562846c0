using System.Buffers.Binary;

namespace OpSync.Codec.Bulk;

/// <summary>A response with trie nodes and code. The receiver must verify their hashes.</summary>
/// <remarks>
/// <code>
/// code (1) ║ length (4) │ bytes ║ length │ bytes ║ ... ║ 0 (4) │ end (1) │ milliseconds (4)
/// </code>
/// Items are in request order. A length of <see cref="MissingItem"/> means that the server does not have the item. A partial
/// response implies nothing about the remaining items.
/// </remarks>
/// <param name="Code">Result code. For an error, only <paramref name="RetryAfter"/> is set.</param>
/// <param name="Items">
/// The bytes of each item in request order, each in its own array, or null if the server does not have it.
/// </param>
/// <param name="End">Why the response ends.</param>
/// <param name="RetryAfter">Delay before retrying; zero if not specified.</param>
public sealed record StateItemsReply(BulkCode Code, IReadOnlyList<byte[]?> Items, BulkEnd End, TimeSpan RetryAfter)
{
    /// <summary>Length value that marks an item that the server does not have.</summary>
    public const uint MissingItem = uint.MaxValue;

    /// <summary>Maximum item size in bytes: the largest code that a store accepts.</summary>
    public const int ItemSizeMax = 48 << 10;

    /// <summary>Maximum total size of the items in a response, regardless of the request.</summary>
    public const int BytesMax = 64 << 20;

    /// <summary>Bytes of a length.</summary>
    public const int LengthSize = 4;

    /// <summary>Returns the maximum response size in bytes for a request.</summary>
    public static int SizeMax(StateItemsRequest request) =>
        1 + ((request.Items.Count + 1) * LengthSize) + Math.Clamp(request.BytesMax, ItemSizeMax, BytesMax)
        + BulkProtocols.EndSize;

    /// <summary>Parses a response. Never throws on malformed input.</summary>
    /// <param name="reply">The response, if there is no fault.</param>
    public static BulkFault Read(ReadOnlySpan<byte> source, int count, out StateItemsReply? reply)
    {
        reply = null;
        BulkFault fault = BulkResponse.ReadCode(source, out BulkCode code, out TimeSpan retryAfter);
        if (fault != BulkFault.None) return fault;
        if (code != BulkCode.Success)
        {
            reply = new StateItemsReply(code, [], default, retryAfter);
            return BulkFault.None;
        }

        source = source[1..];
        List<byte[]?> items = [];
        while (true)
        {
            if (source.Length < LengthSize) return BulkFault.Truncated;
            uint length = BinaryPrimitives.ReadUInt32LittleEndian(source);
            source = source[LengthSize..];
            if (length == 0) break;
            if (items.Count == count) return BulkFault.TooMany;
            if (length == MissingItem)
            {
                items.Add(null);
                continue;
            }

            if (length > ItemSizeMax) return BulkFault.TooLarge;
            if (source.Length < (int)length) return BulkFault.Truncated;
            items.Add(source[..(int)length].ToArray());
            source = source[(int)length..];
        }

        fault = BulkResponse.ReadEnd(source, out BulkEnd end, out retryAfter);
        if (fault != BulkFault.None) return fault;
        if (items.Count == 0 || (end == BulkEnd.Complete && items.Count < count)) return BulkFault.Senseless;
        reply = new StateItemsReply(BulkCode.Success, items, end, retryAfter);
        return BulkFault.None;
    }
}
