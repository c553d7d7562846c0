using System.Security.Authentication;

namespace OpSync.Client;

/// <summary>Decides which failed requests are retried, for this client and for all commands of <c>opsync</c>.</summary>
/// <remarks>
/// An error from OpSync has the member <c>retry</c>, which decides alone. These rules cover the failures in front of OpSync.
/// </remarks>
internal static class TemporaryErrors
{
    /// <summary>
    /// Returns true for a status with which a proxy reports a busy or missing backend. Proxies differ: besides 502 to 504, they
    /// use 500 and, as Cloudflare does, 520 to 530. Only 501 and 505 reject the request itself.
    /// </summary>
    public static bool IsTemporary(int status) => status is 408 or 429 or (>= 500 and not (501 or 505));

    /// <summary>
    /// Returns true for a failed connection, unless TLS was refused, because retrying does not repair a certificate. A handshake
    /// that a restart interrupts fails with an <see cref="IOException"/> instead.
    /// </summary>
    public static bool IsTemporary(Exception failure) =>
        failure is not AuthenticationException && (failure.InnerException is not { } cause || IsTemporary(cause));
}
