namespace OpSync.Client;

/// <summary>A stream failed. The message is the gateway's, if it sent one.</summary>
public sealed class OpSyncException : Exception
{
    /// <summary>The code of a failure for which the gateway sent no error.</summary>
    internal const string ConnectionFailedCode = "connection-failed";

    internal OpSyncException(string code, string message, bool canRetry, int? status = null, Exception? cause = null)
        : base(message, cause)
    {
        Code = code;
        CanRetry = canRetry;
        Status = status;
    }

    /// <summary>
    /// The gateway's error code, such as <c>no-such-chain</c> or <c>unknown-parent</c>. The client adds
    /// <c>connection-failed</c>, and <c>invalid-response</c> for a malformed record or a block that does not link.
    /// </summary>
    public string Code { get; }

    /// <summary>True if the same request can succeed later. The client has then given up retrying.</summary>
    public bool CanRetry { get; }

    /// <summary>The error's HTTP status, or null if it has none.</summary>
    public int? Status { get; }

    /// <summary>The delay that the server asked for.</summary>
    internal TimeSpan? RetryAfter { get; set; }

    /// <summary>Describes an error status: OpSync's own, or that of a load balancer without a backend, for example.</summary>
    internal static OpSyncException OfResponse(int status, ReadOnlySpan<byte> body) => WireRecord.ParseProblem(body) ?? new(
        ConnectionFailedCode, $"The server returned HTTP {status} without an error message from OpSync.",
        TemporaryErrors.IsTemporary(status), status);

    internal static OpSyncException InvalidResponse(string reason, Exception? cause = null) =>
        new("invalid-response", $"Invalid response from the gateway: {reason}.", canRetry: false, cause: cause);

    internal static OpSyncException ConnectionFailed(string reason, bool canRetry = true, Exception? cause = null) =>
        new(ConnectionFailedCode, $"The connection to the gateway failed: {reason.TrimEnd('.')}.", canRetry, cause: cause);
}
