using System.Buffers.Binary;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Codec.Bulk;

/// <summary>Asks for trie nodes and code of a state.</summary>
/// <remarks>
/// <code>
/// count (2) │ bytes at most (4) ║ kind (1) │ hash (32) ║ kind │ hash ║ ...
/// </code>
/// </remarks>
/// <param name="Items">What is wanted, 1 to <see cref="CountMax"/>.</param>
/// <param name="BytesMax">Bytes of items at most; at least one is answered.</param>
public sealed record StateItemsRequest(IReadOnlyList<StateItemKey> Items, int BytesMax)
{
    /// <summary>Bytes before the items.</summary>
    public const int HeadSize = 2 + 4;

    /// <summary>Bytes of an item.</summary>
    public const int ItemSize = 1 + Hash32.Size;

    /// <summary>Items in one request at most.</summary>
    public const int CountMax = 1_024;

    /// <summary>Gives the request as it is sent.</summary>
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

    /// <summary>Reads a whole request.</summary>
    /// <returns>False if it has another length than it says, or an unknown kind.</returns>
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
