using System.Net;

namespace OpSync.Cli.Output;

/// <summary>An error response from the gateway.</summary>
/// <param name="code">Stable problem code; empty if there is none.</param>
internal sealed class RemoteException(string message, HttpStatusCode status = default, string code = "")
    : Exception(OpSync.Cli.Output.Terminal.Clean(message))
{
    /// <summary>Problem code for an unknown chain.</summary>
    public const string NoSuchChain = "no-such-chain";

    /// <summary>True if the same request can succeed later.</summary>
    public bool CanRetry { get; init; }

    /// <summary>True if the error was caused by invalid command-line arguments.</summary>
    public bool IsUsage => status == HttpStatusCode.BadRequest || code == NoSuchChain;

    /// <summary>True if the item does not exist.</summary>
    public bool IsNotFound => status == HttpStatusCode.NotFound;

    /// <summary>True if the gateway requires a token.</summary>
    public bool NeedsToken => status == HttpStatusCode.Unauthorized;

    /// <summary>True if the item does not exist or its name is invalid.</summary>
    public bool IsUnknown => status is HttpStatusCode.NotFound or HttpStatusCode.BadRequest;
}
