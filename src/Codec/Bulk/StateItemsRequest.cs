using System.Buffers.Binary;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Codec.Bulk;

/// <summary>Requests trie nodes and code.</summary>
/// <remarks>
/// <code>
/// count (2) │ maximum bytes (4) ║ kind (1) │ hash (32) ║ kind │ hash ║ ...
/// </code>
/// </remarks>
/// <param name="Items">The requested items, 1 to <see cref="CountMax"/>.</param>
/// <param name="BytesMax">Maximum total size of the items; at least one is always sent.</param>
public sealed record StateItemsRequest(IReadOnlyList<StateItemKey> Items, int BytesMax)
{
    /// <summary>Bytes before the items.</summary>
    public const int HeadSize = 2 + 4;

    /// <summary>Bytes of an item.</summary>
    public const int ItemSize = 1 + Hash32.Size;

    /// <summary>Maximum number of items per request.</summary>
    public const int CountMax = 1_024;

    /// <summary>Encodes the request.</summary>
    public byte[] Write()
    {
        byte[] bytes = new byte[HeadSize + (Items.Count * ItemSize)];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, (ushort)Items.Count);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(2), BytesMax);
        Span<byte> rest = bytes.AsSpan(HeadSize);
        foreach (StateItemKey item in Items)
        {
            rest[0] = item.IsCode ? (byte)1 : (byte)0;
            item.Hash.CopyTo(rest[1..]);
            rest = rest[ItemSize..];
        }

        return bytes;
    }

    /// <summary>Reads how many items follow.</summary>
    /// <param name="head">At least <see cref="HeadSize"/> bytes.</param>
    /// <returns>False if the request asks for nothing or too much.</returns>
    public static bool TryReadHead(ReadOnlySpan<byte> head, out int count)
    {
        count = BinaryPrimitives.ReadUInt16LittleEndian(head);
        return count is >= 1 and <= CountMax && BinaryPrimitives.ReadInt32LittleEndian(head[2..]) >= 0;
    }

    /// <summary>Parses a complete request.</summary>
    /// <returns>False if its length does not match its count, or an item has an unknown kind.</returns>
    public static bool TryRead(ReadOnlySpan<byte> source, out StateItemsRequest? request)
    {
        request = null;
        if (source.Length < HeadSize || !TryReadHead(source, out int count)) return false;
        if (source.Length != HeadSize + (count * ItemSize)) return false;
        StateItemKey[] items = new StateItemKey[count];
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> item = source.Slice(HeadSize + (i * ItemSize), ItemSize);
            if (item[0] > 1) return false;
            items[i] = new StateItemKey(new Hash32(item[1..]), item[0] == 1);
        }

        request = new StateItemsRequest(items, BinaryPrimitives.ReadInt32LittleEndian(source[2..]));
        return true;
    }
}
