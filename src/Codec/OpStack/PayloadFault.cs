namespace OpSync.Codec.OpStack;

/// <summary>
/// Why a response or other payload is not a valid block. <see cref="PayloadFaults"/> determines whether the sender is at fault.
/// </summary>
public enum PayloadFault : byte
{
    /// <summary>No fault.</summary>
    None = 0,

    /// <summary>The stream ended without a byte.</summary>
    Empty,

    /// <summary>Result code 1: the peer lacks the block.</summary>
    NotFound,

    /// <summary>Result code 2: the peer finds the number out of range.</summary>
    InvalidRequest,

    /// <summary>Any other result code: the peer is overloaded or failed.</summary>
    ServerError,

    /// <summary>The response is truncated.</summary>
    Truncated,

    /// <summary>More bytes than a response may have, or that its content may have.</summary>
    TooLarge,

    /// <summary>A version on the wire that does not exist.</summary>
    UnknownVersion,

    /// <summary>A version on the wire, or a timestamp, of another fork than that of the block asked for.</summary>
    WrongFork,

    /// <summary>The content is not snappy's framing format, or a checksum is wrong.</summary>
    BadSnappy,

    /// <summary>Fewer bytes than the fixed part of the payload.</summary>
    TooShort,

    /// <summary>The extra data is not where it has to be, or longer than 32 bytes.</summary>
    BadExtraData,

    /// <summary>The transactions list is not where it can be.</summary>
    BadTransactionsOffset,

    /// <summary>The transaction offsets decrease, exceed the list, or do not start right after the offset table.</summary>
    BadTransactions,

    /// <summary>More transactions than a block may have.</summary>
    TooManyTransactions,

    /// <summary>A transaction without a byte: no engine can execute it.</summary>
    EmptyTransaction,

    /// <summary>The withdrawals list is not where it can be.</summary>
    BadWithdrawalsOffset,

    /// <summary>A withdrawal: there is none on OP chains, and the block hash does not cover the list from Isthmus on.</summary>
    HasWithdrawals,

    /// <summary>Another block than the one asked for.</summary>
    WrongNumber,

    /// <summary>The stated block hash is not that of the block.</summary>
    WrongHash,
}

/// <summary>Classifies payload faults.</summary>
public static class PayloadFaults
{
    /// <summary>
    /// True for data that no honest, working peer sends. Excludes error responses, and truncation, which an honest server causes
    /// when its write deadline expires.
    /// </summary>
    public static bool IsMalformed(this PayloadFault fault) => fault is not (
        PayloadFault.None or PayloadFault.NotFound or PayloadFault.InvalidRequest or PayloadFault.ServerError
        or PayloadFault.Empty or PayloadFault.Truncated);
}
