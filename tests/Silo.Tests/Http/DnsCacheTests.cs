using System.Net;
using System.Net.Sockets;
using OpSync.Contracts.Nodes;
using OpSync.Silo.Http;
using Xunit;

namespace OpSync.Silo.Tests.Http;

public sealed class DnsCacheTests
{
    [Fact]
    public async Task Largest_fleet_keeps_all_its_addresses_during_a_DNS_outage()
    {
        Task<IPAddress[]> response = Task.FromResult<IPAddress[]>([IPAddress.Loopback]);
        DnsCache cache = new((_, _) => response, TimeProvider.System);
        string[] hosts = [.. Enumerable.Range(0, 2 * INodeRegistryGrain.NodesMax).Select(static i => $"host-{i}.test")];
        foreach (string host in hosts) await cache.FindAsync(host, CancellationToken.None);

        response = Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain));

        foreach (string host in hosts) Assert.Single(await cache.FindAsync(host, CancellationToken.None));
    }
}
