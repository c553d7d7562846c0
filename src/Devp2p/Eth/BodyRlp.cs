using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Trie;

namespace OpSync.Devp2p.Eth;

/// <summary>
/// Wire encoding of a block body: <c>[transactions, ommers, withdrawals]</c>, with withdrawals only from Canyon on.
/// </summary>
/// <remarks>
/// A legacy transaction is encoded as a list, and any other as a string of its type byte and content. Without the string header,
/// both equal the bytes in a payload.
/// </remarks>
public static class BodyRlp
{
    private const byte ListBase = 0xc0;
    private const byte EmptyList = 0xc0;

    /// <summary>Reads the transactions of a body.</summary>
    /// <param name="transactions">Cleared, then receives the byte range of each transaction.</param>
    /// <returns>False if the body is malformed or has ommers or withdrawals, which no OP Stack block has.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, List<Range> transactions)
    {
        transactions.Clear();
        RlpReader reader = new(body);
        if (!reader.TryReadList(out RlpReader parts) || !reader.IsEnd) return false;
        int partsEnd = body.Length;
        if (!parts.TryReadList(out RlpReader list)) return false;

        // Some clients leave the empty withdrawals out where they should not. Nothing is lost by it.
        if (!parts.Rest.SequenceEqual([EmptyList]) && !parts.Rest.SequenceEqual([EmptyList, EmptyList])) return false;
        int listEnd = partsEnd - parts.Rest.Length;
        while (!list.IsEnd)
        {
            if (transactions.Count == TransactionList.CountMax) return false;
            int start = listEnd - list.Rest.Length;
            if (IsLegacy(list.Rest))
            {
                if (!list.TryReadList(out _)) return false;
            }
            else
            {
                if (!list.TryReadString(out ReadOnlySpan<byte> typed) || typed.IsEmpty) return false;
                start = listEnd - list.Rest.Length - typed.Length;
            }

            transactions.Add(start..(listEnd - list.Rest.Length));
        }

        return true;
    }

    /// <summary>The root that the header of a block with these transactions has.</summary>
    public static Hash32 ComputeRoot(ReadOnlySpan<byte> body, List<Range> transactions)
    {
        byte[] values = ArrayPool<byte>.Shared.Rent(body.Length);
        uint[] offsets = ArrayPool<uint>.Shared.Rent(transactions.Count);
        int at = 0;
        for (int i = 0; i < transactions.Count; i++)
        {
            offsets[i] = (uint)at;
            ReadOnlySpan<byte> transaction = body[transactions[i]];
            transaction.CopyTo(values.AsSpan(at));
            at += transaction.Length;
        }

        Hash32 root = OrderedTrie.Root(values.AsSpan(0, at), offsets.AsSpan(0, transactions.Count));
        ArrayPool<byte>.Shared.Return(values);
        ArrayPool<uint>.Shared.Return(offsets);
        return root;
    }

    /// <summary>Bytes of the body of a payload.</summary>
    public static int SizeOf(ExecutionPayloadView payload)
    {
        int transactions = TransactionsSize(payload.Transactions);
        int size = RlpWriter.HeaderSize(transactions) + transactions + RestSize(payload.Version);
        return RlpWriter.HeaderSize(size) + size;
    }

    public static int Write(ExecutionPayloadView payload, Span<byte> target)
    {
        TransactionList transactions = payload.Transactions;
        int size = TransactionsSize(transactions);
        RlpWriter writer = new(target);
        writer.WriteListHeader(RlpWriter.HeaderSize(size) + size + RestSize(payload.Version));
        writer.WriteListHeader(size);
        for (int i = 0; i < transactions.Count; i++)
        {
            if (IsLegacy(transactions[i])) writer.WriteRaw(transactions[i]);
            else writer.WriteString(transactions[i]);
        }

        writer.WriteListHeader(0);
        if (payload.Version >= PayloadVersion.V2) writer.WriteListHeader(0);
        return writer.Written;
    }

    /// <summary>Ommers, and withdrawals where there are any: empty lists.</summary>
    private static int RestSize(PayloadVersion version) => version >= PayloadVersion.V2 ? 2 : 1;

    private static int TransactionsSize(TransactionList transactions)
    {
        int size = 0;
        for (int i = 0; i < transactions.Count; i++)
            size = checked(size + (IsLegacy(transactions[i]) ? transactions[i].Length : RlpWriter.StringSize(transactions[i])));
        return size;
    }

    private static bool IsLegacy(ReadOnlySpan<byte> transaction) => !transaction.IsEmpty && transaction[0] >= ListBase;
}
