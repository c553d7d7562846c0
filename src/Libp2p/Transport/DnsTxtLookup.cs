using System.Net;
using DnsClient;

namespace OpSync.Libp2p.Transport;

/// <summary>TXT records by the name servers of this machine; the platform looks up addresses only.</summary>
/// <param name="server">The name server to ask in place of them.</param>
public sealed class DnsTxtLookup(IPEndPoint? server = null) : ITxtLookup
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(3);

    public async ValueTask<IReadOnlyList<string>> FindAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            // Read anew each time: a machine may get its name servers after this process, or other ones.
            NameServer[] servers = server is null ? [.. NameServer.ResolveNameServers(skipIPv6SiteLocal: true, fallbackToGooglePublicDns: false)] : [server];
            if (servers.Length == 0) return [];
            LookupClient client = new(new LookupClientOptions(servers) { Timeout = QueryTimeout, Retries = 1, UseCache = false });
            IDnsQueryResponse response = await client.QueryAsync(name, QueryType.TXT, cancellationToken: cancellationToken);
            return [.. response.Answers.TxtRecords().Select(static r => string.Concat(r.Text))];
        }
        catch (Exception e) when (e is DnsResponseException or ArgumentException or InvalidOperationException)   // nobody answers, a name too long, no network
        {
            return [];
        }
    }
}
