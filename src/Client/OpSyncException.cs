namespace OpSync.Client;

/// <summary>A stream failed. The message is the gateway's, if it sent one.</summary>
public sealed class OpSyncException : Exception
{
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

    internal static OpSyncException InvalidResponse(string reason, Exception? cause = null) =>
        new("invalid-response", $"Invalid response from the gateway: {reason}.", canRetry: false, cause: cause);

    internal static OpSyncException ConnectionFailed(string reason, bool canRetry = true, Exception? cause = null) =>
        new("connection-failed", $"The connection to the gateway failed: {reason.TrimEnd('.')}.", canRetry, cause: cause);
}
