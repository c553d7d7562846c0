using System.Net;

namespace OpSync.Silo.Http;

/// <summary>A URL that leads to one address of a name, and still knows the name: certificates and keys are for that.</summary>
/// <remarks>The name stands in the fragment, which nobody is sent.</remarks>
public static class PinnedUrl
{
    private const string Mark = "#name=";

    /// <summary>Puts an address in the place of the name.</summary>
    public static Uri Pin(Uri url, IPAddress address) =>
        new UriBuilder(url) { Host = address.ToString(), Fragment = Mark + url.IdnHost }.Uri;

    /// <summary>The name that an address was put in the place of; null for any other URL.</summary>
    public static string? NameIn(Uri url) =>
        url.Fragment.StartsWith(Mark, StringComparison.Ordinal) ? url.Fragment[Mark.Length..] : null;
}
