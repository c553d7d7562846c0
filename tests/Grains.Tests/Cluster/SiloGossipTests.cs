using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Demo.Samples;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Chains;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.TestKit;
using Orleans.TestingHost;
using Xunit;
using static OpSync.Grains.Tests.Cluster.FleetCluster;

namespace OpSync.Grains.Tests.Cluster;

/// <summary>Each silo receives and validates gossip on its own.</summary>
[Long]
public sealed class SiloGossipTests
{
    [Fact]
    public async Task Every_silo_connects_to_the_configured_peer_and_to_the_other_silos()
    {
        await using FleetCluster fleet = new();
        await fleet.StartAsync(silos: 3, clients: 0);

        await UntilAsync(() => fleet.Silos.All(static s => CountPeers(s) == 3), "A connection is missing.");

        static int CountPeers(InProcessSiloHandle silo) =>
            Get<SwarmHolder>(silo).Value.Connections.DistinctBy(static c => c.Peer).Count();
    }

    [Fact]
    public async Task Silos_follow_a_signer_rotation_on_L1_while_the_head_grain_hangs()
    {
        using SystemConfigHandler l1 = new();
        await using FleetCluster fleet = new()
        {
            ConfigureChain = static options => options with
            {
                Following = options.Following with { Signer = null, L1 = new("http://l1.example"), SystemConfig = new Address() },
            },
            ConfigureServices = services => services.AddSingleton(
                new JsonRpcClient(TimeProvider.System, new ReloadableOptions<ServerHeaders>(ServerHeaders.None), l1)),
        };
        using SampleSequencer previous = fleet.Signer;
        l1.Signer = previous.Address;
        await fleet.StartAsync(silos: 2, clients: 0);
        await UntilAsync(() => AllAccept(previous.Address), "A silo has no signer.");

        // A silo may read the signer before the head grain's response lets it subscribe.
        foreach (InProcessSiloHandle silo in fleet.Silos)
        {
            bool hasBlock = false;
            Get<INodeLinks>(silo).GetTip(TestChain.Id).BlockAdded += () => hasBlock = true;
            await UntilAsync(() => hasBlock, "A silo receives no gossip.");
        }

        foreach (SiloFaults faults in fleet.Faults) faults.HeadGrain.Begin();

        fleet.Signer = new SampleSequencer(TestChain.Id, seed: 2);
        l1.Signer = fleet.Signer.Address;

        await UntilAsync(() => AllAccept(fleet.Signer.Address), "A silo rejects the new signer.");
        await UntilAsync(() => !fleet.Silos.Any(s => Accepts(s, previous.Address)), "A silo still accepts the previous signer.");

        bool AllAccept(Address signer) => fleet.Silos.All(s => Accepts(s, signer));

        static bool Accepts(InProcessSiloHandle silo, Address signer) =>
            Get<SignerDirectory>(silo).Get(TestChain.Id).Contains(signer);
    }

    private sealed class SystemConfigHandler : HttpMessageHandler
    {
        public Address Signer { get; set; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            JsonNode call = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
            long now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
            JsonNode result = (string?)call["method"] == "eth_getStorageAt"
                ? JsonValue.Create(Signer.ToString())
                : new JsonObject { ["number"] = "0x1", ["timestamp"] = $"0x{now:x}" };
            JsonObject reply = new() { ["jsonrpc"] = "2.0", ["id"] = call["id"]!.DeepClone(), ["result"] = result };
            return new HttpResponseMessage { Content = new StringContent(reply.ToJsonString()) };
        }
    }
}
