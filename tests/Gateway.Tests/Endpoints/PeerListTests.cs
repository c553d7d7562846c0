using System.Net;
using System.Text.Json.Nodes;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>The content and the size of the list of peers.</summary>
public sealed class PeerListTests
{
    private const string PeerId = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a";
    private const string OtherId = "16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4b";

    [Fact]
    public async Task Blocked_peer_loses_its_addresses_and_stays_listed_when_it_is_removed()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest(PeerId));
        await gateway.PostAsync($"/v1/peers/{PeerId}/block", "", HttpStatusCode.OK);

        await gateway.SendAsync(HttpMethod.Delete, $"/v1/peers/{PeerId}", null, HttpStatusCode.NoContent);

        JsonNode peer = Assert.Single((await gateway.GetAsync("/v1/peers"))["items"]!.AsArray())!;
        Assert.Equal("blocked", (string)peer["state"]!);
        Assert.Empty(peer["addresses"]!.AsArray());
    }

    [Fact]
    public async Task Each_page_has_the_total_unless_the_route_reads_only_a_part_of_its_list()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync();
        await gateway.World.AddAsync(ScriptedPeer.Honest(PeerId), ScriptedPeer.Honest(OtherId));

        JsonNode first = await gateway.GetAsync("/v1/peers?limit=1");
        JsonNode second = await gateway.GetAsync($"/v1/peers?limit=1&cursor={first["next"]}");

        Assert.Equal((2, 2), ((int)first["total"]!, (int)second["total"]!));
        Assert.Null((await gateway.GetAsync("/v1/streams"))["total"]);
    }
}
