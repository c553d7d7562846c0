using OpSync.Codec.Primitives;

namespace OpSync.Codec.Transactions;

/// <summary>The senders of one block's transactions. Each is recovered from its signature when it is first needed.</summary>
/// <remarks>Thread-safe. Concurrent readers wait for a recovery instead of repeating it.</remarks>
/// <param name="transactionCount">Number of transactions in the block.</param>
public sealed class BlockSenders(int transactionCount)
{
    private readonly Lock _lock = new();
    private readonly Address?[] _senders = new Address?[transactionCount];

    /// <summary>Size in bytes.</summary>
    public int Size => _senders.Length * (Address.Size + 1);

    /// <summary>Returns a transaction's sender; null if its signature is invalid.</summary>
    /// <param name="senders">Those of the transaction's block; null to recover the sender without keeping it.</param>
    /// <param name="index">Index of the transaction in the block.</param>
    public static Address? Find(BlockSenders? senders, TransactionView transaction, int index)
    {
        if (senders is null) return Recover(transaction);
        lock (senders._lock) return senders._senders[index] ??= Recover(transaction);
    }

    private static Address? Recover(TransactionView transaction) => transaction.TryGetSender(out Address sender) ? sender : null;
}
