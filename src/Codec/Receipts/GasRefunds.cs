using System.Collections.ObjectModel;
using OpSync.Codec.OpStack;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Receipts;

/// <summary>Gas that the sequencer refunded to a block's transactions, on OP Stack chains from Lagoon on.</summary>
/// <remarks>
/// The refunds are in the block's last transaction, not in the receipts.
/// <code>
/// 0x7d [ version 1, block number, [ [ transaction index, gas ], ... ] ]
/// </code>
/// Source: op-alloy, <c>consensus/src/post_exec</c>.
/// </remarks>
public static class GasRefunds
{
    private const ulong Version = 1;

    /// <summary>Returns the refunds by transaction index; empty if the block has no valid refund list.</summary>
    public static IReadOnlyDictionary<ulong, ulong> Read(ExecutionPayloadView payload)
    {
        if (payload.Transactions.Count == 0) return ReadOnlyDictionary<ulong, ulong>.Empty;
        ReadOnlySpan<byte> last = payload.Transactions[payload.Transactions.Count - 1];
        if (last.IsEmpty || last[0] != (byte)TransactionType.PostExecution) return ReadOnlyDictionary<ulong, ulong>.Empty;
        RlpReader reader = new(last[1..]);
        if (!reader.TryReadList(out RlpReader fields)
            || !fields.TryReadUInt64(out ulong version) || version != Version
            || !fields.TryReadUInt64(out ulong number) || number != payload.BlockNumber
            || !fields.TryReadList(out RlpReader entries))
        {
            return ReadOnlyDictionary<ulong, ulong>.Empty;
        }

        Dictionary<ulong, ulong> refunds = [];
        while (entries.TryReadList(out RlpReader entry)
            && entry.TryReadUInt64(out ulong index) && entry.TryReadUInt64(out ulong gas))
        {
            refunds.TryAdd(index, gas);
        }

        return refunds;
    }
}
