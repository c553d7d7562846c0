using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Devp2p.Eth;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Maps the result of every request type and transport to an outcome, which attributes the fault. The source's policy determines
/// the penalty.
/// </summary>
/// <remarks>
/// "Invalid request" is treated as "not found": it means that the height cannot exist yet according to the peer's clock.
/// </remarks>
internal static class FetchOutcomes
{
    /// <summary>Maps an exchange that ended without a response.</summary>
    public static FetchOutcome From(ExchangeOutcome outcome) => outcome switch
    {
        ExchangeOutcome.Timeout => FetchOutcome.Timeout,
        ExchangeOutcome.Unsupported => FetchOutcome.Unsupported,
        ExchangeOutcome.TooLarge => FetchOutcome.Malformed,
        ExchangeOutcome.NotConnected => FetchOutcome.NotAsked,
        ExchangeOutcome.Ok or ExchangeOutcome.Cancelled => FetchOutcome.OurFault,

        // Opening the stream hit a local or remote limit. The peer may still have the block.
        ExchangeOutcome.OpenFailed => FetchOutcome.RateLimited,
        _ => FetchOutcome.Failed,
    };

    /// <summary>Maps the result code of an OpSync peer.</summary>
    public static FetchOutcome From(BulkCode code) => code switch
    {
        BulkCode.Success => FetchOutcome.Good,
        BulkCode.NotFound or BulkCode.InvalidRequest => FetchOutcome.NotFound,
        BulkCode.RateLimited => FetchOutcome.RateLimited,
        _ => FetchOutcome.Failed,
    };

    /// <summary>Maps the outcome of a request to an execution client.</summary>
    public static FetchOutcome From(EthOutcome outcome) => outcome switch
    {
        EthOutcome.Ok => FetchOutcome.Good,
        EthOutcome.Timeout => FetchOutcome.Timeout,
        EthOutcome.Malformed => FetchOutcome.Malformed,
        EthOutcome.Busy => FetchOutcome.RateLimited,
        EthOutcome.Ended => FetchOutcome.NotAsked,
        _ => FetchOutcome.OurFault,
    };

    /// <summary>Maps a failed call to an RPC endpoint.</summary>
    public static FetchOutcome From(CallFault fault) => fault switch
    {
        CallFault.Limited or CallFault.Spared => FetchOutcome.RateLimited,
        CallFault.Timeout => FetchOutcome.Timeout,
        CallFault.Unreachable or CallFault.Refused => FetchOutcome.NotAsked,
        CallFault.NotFound => FetchOutcome.NotFound,
        _ => FetchOutcome.Failed,
    };

    /// <summary>Maps a failed call of a method that endpoints need not support.</summary>
    public static FetchOutcome FromOptionalMethod(CallFault fault) =>
        fault == CallFault.Unsupported ? FetchOutcome.Unsupported : From(fault);

    /// <summary>Returns the cause of a failed call; null if the call was not sent, or the endpoint only lacks the data.</summary>
    public static SourceError? ErrorOf(CallProblem problem) =>
        problem.Fault is CallFault.Spared or CallFault.NotFound ? null : problem.ToSourceError();

    /// <summary>Returns the response for a failed call of a method that endpoints need not support.</summary>
    public static PeerResponse ToResponse(CallProblem problem) =>
        new(FromOptionalMethod(problem.Fault), RetryAfter: problem.RetryAfter, Problem: ForCallers(problem.Describe()))
        {
            Error = ErrorOf(problem),
        };

    /// <summary>Returns the response to a request that was not sent, because such requests keep failing.</summary>
    public static PeerResponse BackedOff(SourceError error, TimeSpan retryAfter) => new(
        error.Kind switch
        {
            SourceErrorKind.RateLimited => FetchOutcome.RateLimited,
            SourceErrorKind.Unsupported => FetchOutcome.Unsupported,
            _ => FetchOutcome.Failed,
        },
        RetryAfter: retryAfter, Problem: ForCallers(error.Text));

    /// <summary>An op-node takes these phrases in a JSON-RPC error to mean that this chain has no such block.</summary>
    public static string ForCallers(string text) => text
        .Replace("not found", "not-found", StringComparison.OrdinalIgnoreCase)
        .Replace("unknown block", "unknown-block", StringComparison.OrdinalIgnoreCase);

    /// <summary>Maps a parsed response.</summary>
    /// <param name="isOwnForm">
    /// False if this silo converted the response into the format that was checked. Then only an unrequested item proves a fault,
    /// because the source may be on another fork or use unknown fields.
    /// </param>
    public static PeerResponse From(in ParsedResponse parsed, bool isOwnForm = true) => new(
        parsed.Fault switch
        {
            BulkFault.None => From(parsed.Code),
            BulkFault.NotAsked => FetchOutcome.HashMismatch,

            // The local configuration may lack a hardfork. Range sync determines which side is wrong.
            BulkFault.BadBlock or BulkFault.Truncated => FetchOutcome.Failed,
            BulkFault.WrongHash when !isOwnForm => FetchOutcome.NotFound,
            _ => isOwnForm ? FetchOutcome.Malformed : FetchOutcome.Failed,
        },
        parsed.Value, parsed.RetryAfter, Problem: parsed.Problem ?? "")
    {
        Error = parsed.Problem is null ? null : new SourceError(SourceErrorKind.Unexplained, parsed.Problem),
    };

    /// <summary>Maps a payload fault.</summary>
    public static FetchOutcome From(PayloadFault fault) => fault switch
    {
        PayloadFault.None => FetchOutcome.Good,
        PayloadFault.NotFound or PayloadFault.InvalidRequest => FetchOutcome.NotFound,
        _ => fault.IsMalformed() ? FetchOutcome.Malformed : FetchOutcome.Failed,
    };
}
