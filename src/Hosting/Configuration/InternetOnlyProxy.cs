using System.Net;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Applies the environment's proxy to internet hosts only. Otherwise, if <c>http_proxy</c> is set without <c>no_proxy</c>, the
/// proxy responds in place of local nodes, which is hard to diagnose.
/// </summary>
internal sealed class InternetOnlyProxy(IWebProxy inner) : IWebProxy
{
    /// <summary>Domain suffixes of private networks: RFC 6761, 6762 and 8375, ICANN, routers, Kubernetes.</summary>
    private static readonly string[] LocalEnds = [".localhost", ".local", ".internal", ".home.arpa", ".lan", ".svc"];

    public ICredentials? Credentials
    {
        get => inner.Credentials;
        set => inner.Credentials = value;
    }

    public Uri? GetProxy(Uri destination) => IsBypassed(destination) ? null : inner.GetProxy(destination);

    public bool IsBypassed(Uri host) => IsLocal(host.IdnHost.TrimEnd('.')) || inner.IsBypassed(host);

    private static bool IsLocal(string host)
    {
        if (IPAddress.TryParse(host, out IPAddress? address))
            return !PublicAddress.IsPublic(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
        return !host.Contains('.', StringComparison.Ordinal)
            || LocalEnds.Any(end => host.EndsWith(end, StringComparison.OrdinalIgnoreCase));
    }
}
