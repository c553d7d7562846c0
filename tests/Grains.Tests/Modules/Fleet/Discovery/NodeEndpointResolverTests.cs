using System.Net;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Fleet.Discovery;

public sealed class NodeEndpointResolverTests
{
    [Fact]
    public async Task Corrected_DNS_record_is_found_without_a_failed_call()
    {
        ShiftedTime time = new();
        string address = "10.0.0.1";
        NodeEndpointResolver resolver = new(time, (_, _) => Task.FromResult<IPAddress[]>([IPAddress.Parse(address)]));
        await FindAsync();
        address = "10.0.0.2";

        time.Skip(TimeSpan.FromMinutes(1));

        await TestTime.UntilAsync(FindAsync, static found => found == "10.0.0.2");

        async Task<string?> FindAsync() =>
            (await resolver.FindAsync(new Uri("http://replica:8551"), TestContext.Current.CancellationToken))?.Address;
    }
}
