using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Devp2p.Eth;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>The one table that says whose fault the end of a request is, whatever was asked and over whatever transport. What a
/// fault costs the source is decided by its policy.</summary>
/// <remarks>"Invalid request" says that the question was wrong, and the question is ours: by the clock of the peer there can be
/// no such height yet. So the peer lacks it, and that is all.</remarks>
internal static class FetchOutcomes
{
    /// <summary>What an exchange without an answer means.</summary>
    public static FetchOutcome From(ExchangeOutcome outcome) => outcome switch
    {
        ExchangeOutcome.Timeout => FetchOutcome.Timeout,
        ExchangeOutcome.Unsupported => FetchOutcome.Unsupported,
        ExchangeOutcome.TooLarge => FetchOutcome.Malformed,
        ExchangeOutcome.NotConnected => FetchOutcome.NotAsked,
        ExchangeOutcome.Ok or ExchangeOutcome.Cancelled => FetchOutcome.OurFault,

        // If a stream could not be opened, it met a limit of ours or of the peer. That says nothing about the height.
        ExchangeOutcome.OpenFailed => FetchOutcome.RateLimited,
        _ => FetchOutcome.Failed,
    };

    /// <summary>What the result code of an OpSync peer means.</summary>
    public static FetchOutcome From(BulkCode code) => code switch
    {
        BulkCode.Success => FetchOutcome.Good,
        BulkCode.NotFound or BulkCode.InvalidRequest => FetchOutcome.NotFound,
        BulkCode.RateLimited => FetchOutcome.RateLimited,
        _ => FetchOutcome.Failed,
    };

    /// <summary>What the end of a request to an execution client means.</summary>
    public static FetchOutcome From(EthOutcome outcome) => outcome switch
    {
        EthOutcome.Ok => FetchOutcome.Good,
        EthOutcome.Timeout => FetchOutcome.Timeout,
        EthOutcome.Malformed => FetchOutcome.Malformed,
        EthOutcome.Busy => FetchOutcome.RateLimited,
        EthOutcome.Ended => FetchOutcome.NotAsked,
        _ => FetchOutcome.OurFault,
    };

    /// <summary>What a failed call to an RPC endpoint means.</summary>
    public static FetchOutcome From(CallFault fault) => fault switch
    {
        CallFault.Limited or CallFault.Spared => FetchOutcome.RateLimited,
        CallFault.Timeout => FetchOutcome.Timeout,
        CallFault.Unreachable or CallFault.Refused => FetchOutcome.NotAsked,
        CallFault.NotFound => FetchOutcome.NotFound,
        _ => FetchOutcome.Failed,
    };

    /// <summary>What the bytes of an answer mean.</summary>
    /// <param name="isOwnForm">False if this silo has brought the answer into the form that is checked. Then only an item that
    /// nobody asked for proves a fault: the source may have another fork, or fields that are not known here.</param>
    public static PeerResponse From(in ParsedResponse parsed, bool isOwnForm = true) => new(
        parsed.Fault switch
        {
            BulkFault.None => From(parsed.Code),
            BulkFault.NotAsked => FetchOutcome.HashMismatch,

            // Our own configuration may lack a fork. Ranges find out who is wrong.
            BulkFault.BadBlock or BulkFault.Truncated => FetchOutcome.Failed,
            BulkFault.WrongHash when !isOwnForm => FetchOutcome.NotFound,
            _ => isOwnForm ? FetchOutcome.Malformed : FetchOutcome.Failed,
        },
        parsed.Value, parsed.RetryAfter);

    /// <summary>What a fault in a payload means.</summary>
    public static FetchOutcome From(PayloadFault fault) => fault switch
    {
        PayloadFault.None => FetchOutcome.Good,
        PayloadFault.NotFound or PayloadFault.InvalidRequest => FetchOutcome.NotFound,
        _ => fault.IsMalformed() ? FetchOutcome.Malformed : FetchOutcome.Failed,
    };
}
