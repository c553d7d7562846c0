using System.Buffers.Binary;

namespace OpSync.Codec.Bulk;

/// <summary>An answer with trie nodes and code. Their hashes are for the receiver to check.</summary>
/// <remarks>
/// <code>
/// code (1) ║ length (4) │ bytes ║ length │ bytes ║ ... ║ 0 (4) │ end (1) │ milliseconds (4)
/// </code>
/// The items come in the order in which they were asked for. <see cref="MissingItem"/> in place of a length says that the server
/// lacks the item. An answer that ends early says nothing of the rest.
/// </remarks>
/// <param name="Code">Result code. Other than success, nothing but <paramref name="RetryAfter"/> follows.</param>
/// <param name="Items">What the answer says of each item, from the first asked for on: its bytes, or null if it is not there.
/// Each has an array of its own.</param>
/// <param name="End">Why it ends there.</param>
/// <param name="RetryAfter">When to ask again; zero if not said.</param>
public sealed record StateItemsReply(BulkCode Code, IReadOnlyList<byte[]?> Items, BulkEnd End, TimeSpan RetryAfter)
{
    /// <summary>Stands in place of a length where the server lacks the item.</summary>
    public const uint MissingItem = uint.MaxValue;

    /// <summary>Bytes of the longest item, which is code: as much as a store keeps.</summary>
    public const int ItemSizeMax = 48 << 10;

    /// <summary>Bytes of items in one answer at most, whatever was asked for.</summary>
    public const int BytesMax = 64 << 20;

    /// <summary>Bytes of a length.</summary>
    public const int LengthSize = 4;

    /// <summary>Largest answer in bytes to a request.</summary>
    public static int SizeMax(StateItemsRequest request) =>
        1 + ((request.Items.Count + 1) * LengthSize) + Math.Clamp(request.BytesMax, ItemSizeMax, BytesMax)
        + BulkProtocols.EndSize;

    /// <summary>Reads an answer. Never throws for what is in the bytes.</summary>
    /// <param name="reply">The answer, where there is no fault.</param>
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
