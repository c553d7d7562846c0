using System.Net;

namespace OpSync.Cli.Output;

/// <summary>The gateway answered with a problem, which the message tells.</summary>
/// <param name="code">Stable name of the problem; empty if it has none.</param>
internal sealed class RemoteException(string message, HttpStatusCode status = default, string code = "")
    : Exception(OpSync.Cli.Output.Terminal.Clean(message))
{
    /// <summary>Name of the problem that a chain is not there.</summary>
    public const string NoSuchChain = "no-such-chain";

    /// <summary>True if the same request may succeed in a moment.</summary>
    public bool IsTransient => status is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout;

    /// <summary>True if the command line asks for what cannot be.</summary>
    public bool IsUsage => status == HttpStatusCode.BadRequest || code == NoSuchChain;

    /// <summary>True if the gateway lets nobody in without a token.</summary>
    public bool NeedsToken => status == HttpStatusCode.Unauthorized;

    /// <summary>True if what was named is not there, or cannot be a name.</summary>
    public bool IsUnknown => status is HttpStatusCode.NotFound or HttpStatusCode.BadRequest;
}
