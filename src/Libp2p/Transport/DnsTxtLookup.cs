using System.Net;
using DnsClient;

namespace OpSync.Libp2p.Transport;

/// <summary>Looks up TXT records with the system's name servers, because .NET resolves only addresses.</summary>
/// <param name="server">A name server to use instead.</param>
public sealed class DnsTxtLookup(IPEndPoint? server = null) : ITxtLookup
{
    /// <summary>Timeout for each of the two attempts of a query.</summary>
    public TimeSpan QueryTimeout { get; init; } = TimeSpan.FromSeconds(3);

    public async ValueTask<IReadOnlyList<string>> FindAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            // Read the name servers on each call, because they may be configured or changed after startup.
            NameServer[] servers = server is null
                ? [.. NameServer.ResolveNameServers(skipIPv6SiteLocal: true, fallbackToGooglePublicDns: false)]
                : [server];
            if (servers.Length == 0) return [];
            LookupClient client = new(new LookupClientOptions(servers) { Timeout = QueryTimeout, Retries = 1, UseCache = false });
            IDnsQueryResponse response = await client.QueryAsync(name, QueryType.TXT, cancellationToken: cancellationToken);
            return [.. response.Answers.TxtRecords().Select(static r => string.Concat(r.Text))];
        }
        // No response, name too long, or no network.
        catch (Exception e) when (e is DnsResponseException or ArgumentException or InvalidOperationException)
        {
            return [];
        }
    }
}
