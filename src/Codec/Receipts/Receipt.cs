using OpSync.Codec.Primitives;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Receipts;

/// <summary>A transaction receipt (EIP-658; OP Stack deposits spec).</summary>
/// <param name="Type">Type byte of the transaction; 0 for legacy.</param>
/// <param name="IsSuccess">False if the execution reverted.</param>
/// <param name="CumulativeGasUsed">Gas used in the block up to and including this transaction.</param>
/// <param name="Logs">The RLP items of the log list; see <see cref="LogReader"/>.</param>
/// <param name="DepositNonce">The sender's nonce, for deposits from Regolith on.</param>
/// <param name="DepositVersion">Set for deposits from Canyon on, whose nonce is covered by the receipts root.</param>
/// <param name="BaseFee">For Celo transactions with a fee currency: the base fee in that currency.</param>
/// <param name="CommittedPhases">For transactions of <see cref="PhasedType"/>: the number of call phases that committed.</param>
public readonly record struct Receipt(
    byte Type, bool IsSuccess, ulong CumulativeGasUsed, ReadOnlyMemory<byte> Logs, ulong? DepositNonce = null,
    ulong? DepositVersion = null, UInt256? BaseFee = null, ulong? CommittedPhases = null)
{
    /// <summary>
    /// Base's transaction with several call phases (EIP-8430; base/base, <c>receipts/base_tx.rs</c>). OpSync verifies its
    /// receipt, but does not decode the transaction.
    /// </summary>
    public const byte PhasedType = 0x79;

    /// <summary>The bloom filter that was received with the logs; empty if there was none.</summary>
    public ReadOnlyMemory<byte> Bloom { get; init; }

    /// <summary>False if the receipts root may cover fields of this type that OpSync does not know.</summary>
    public bool HasKnownType => Type == PhasedType || Enum.IsDefined((TransactionType)Type);

    /// <summary>Begins to read the logs.</summary>
    public LogReader ReadLogs() => new(Logs.Span);
}

/// <summary>Zero-copy view of a log.</summary>
public readonly ref struct LogView
{
    /// <summary>A hash as RLP.</summary>
    private const int TopicSize = 1 + Hash32.Size;

    private readonly ReadOnlySpan<byte> _topics;

    internal LogView(ReadOnlySpan<byte> address, ReadOnlySpan<byte> topics, ReadOnlySpan<byte> data)
    {
        Address = address;
        _topics = topics;
        Data = data;
    }

    /// <summary>The contract that wrote it, 20 bytes.</summary>
    public ReadOnlySpan<byte> Address { get; }

    /// <summary>Topics there are, up to 4.</summary>
    public int TopicCount => _topics.Length / TopicSize;

    /// <summary>The data.</summary>
    public ReadOnlySpan<byte> Data { get; }

    /// <summary>A topic, 32 bytes.</summary>
    public ReadOnlySpan<byte> Topic(int index) => _topics.Slice((index * TopicSize) + 1, Hash32.Size);
}
