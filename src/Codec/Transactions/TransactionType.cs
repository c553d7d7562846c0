namespace OpSync.Codec.Transactions;

/// <summary>
/// The kinds of transactions that a block of an OP Stack chain can hold. Blob transactions (type 3) are not among them.
/// </summary>
public enum TransactionType : byte
{
    /// <summary>Without a type byte: an RLP list. With or without a chain id (EIP-155).</summary>
    Legacy = 0x00,

    /// <summary>With an access list (EIP-2930).</summary>
    AccessList = 0x01,

    /// <summary>With a priority fee and a fee limit (EIP-1559).</summary>
    DynamicFee = 0x02,

    /// <summary>With authorizations to set code (EIP-7702).</summary>
    SetCode = 0x04,

    /// <summary>On Celo: as <see cref="DynamicFee"/>, with fees in another currency (CIP-64).</summary>
    FeeCurrency = 0x7b,

    /// <summary>
    /// The sequencer's post-execution data, from Lagoon on: unsigned, at most one per block, and always last. The type byte is
    /// followed by an RLP list that starts with a version and the block number (OP Stack specs, "lagoon").
    /// </summary>
    PostExecution = 0x7d,

    /// <summary>From L1, unsigned (OP Stack deposits spec).</summary>
    Deposit = 0x7e,
}
