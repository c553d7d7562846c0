using System.Net;

namespace OpSync.Silo.Http;

/// <summary>
/// A URL pinned to one IP address of a host name. It retains the name, which certificates and credentials refer to.
/// </summary>
/// <remarks>The name is stored in the fragment, which is never sent.</remarks>
public static class PinnedUrl
{
    private const string Mark = "#name=";

    /// <summary>Replaces the host name with an address.</summary>
    public static Uri Pin(Uri url, IPAddress address) =>
        new UriBuilder(url) { Host = address.ToString(), Fragment = Mark + url.IdnHost }.Uri;

    /// <summary>Returns the original host name, or null if the URL is not pinned.</summary>
    public static string? NameIn(Uri url) =>
        url.Fragment.StartsWith(Mark, StringComparison.Ordinal) ? url.Fragment[Mark.Length..] : null;
}
