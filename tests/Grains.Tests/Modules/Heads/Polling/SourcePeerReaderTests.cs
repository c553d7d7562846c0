using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Ranges;
using OpSync.Libp2p.Identity;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.Polling;
using OpSync.Modules.Health.Rules;
using OpSync.Silo.Http;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Polling;

/// <summary>From a source's responses to the notice that it is the only gossip peer.</summary>
public sealed class SourcePeerReaderTests
{
    private static readonly ChainSpec Spec = Networks.OpMainnet;

    private readonly string _source = NewPeerId();

    [Fact]
    public async Task Sole_driver_that_depends_on_the_gossip_of_its_source_gets_a_notice_with_the_other_peers()
    {
        string other = NewPeerId();
        using ScriptedSourceHandler endpoint = new();
        endpoint.ByMethod["opp2p_self"] = PeerOf(_source, "optimism");
        endpoint.ByMethod["opp2p_peers"] = new JsonObject
        {
            ["peers"] = new JsonObject { ["1"] = PeerOf(NewPeerId(), "opsync/0.4.0"), ["2"] = PeerOf(other, "optimism") },
        };
        using JsonRpcClient client = new(PatientTime.Instance, handler: endpoint);
        SourceEndpoint source = new(new Uri("http://source.example:9545"), null, []);
        SourcePeerReader reader = new(client, PatientTime.Instance);
        IHeadSourcePoller poller = StubProxy.Of<IHeadSourcePoller>((_, _) => reader.Find(Spec.ChainId, [source]));

        HealthFinding[] found = await TestTime.UntilAsync(
            () => Task.FromResult(Check(NodeSetup.SoleDriver, subscribers: 1, _source)), static all => all.Length > 0);

        Assert.Equal(("gossipSinglePeer", Severity.Notice), (found[0].Code, found[0].Level));
        Assert.EndsWith($"include /ip4/10.0.0.7/tcp/9222/p2p/{other}.", found[0].Advice, StringComparison.Ordinal);
        Assert.Empty(Check(driver: null, subscribers: 1, _source));
        Assert.Empty(Check(NodeSetup.SoleDriver, subscribers: 2, _source));
        Assert.Empty(Check(NodeSetup.SoleDriver, subscribers: 1, other));

        HealthFinding[] Check(string? driver, int subscribers, string peer) =>
            [.. GossipHealthRules.CheckRedundancy(SnapshotOf(driver, subscribers, peer), poller)];
    }

    private static ChainSnapshot SnapshotOf(string? driver, int subscribers, string peer) => new(Spec)
    {
        Chain = new ChainReport(Spec.ChainId, [], [], [peer], [], [], []) { GossipOnlyPeerIds = [peer] },
        Heads = HeadsReport.Of(Spec.ChainId, 1, FollowState.Live) with
        {
            Signer = "0x1",
            Gossip = new GossipReport { Peers = new GossipPeerCounts(IsConfigured: true, subscribers, [0, subscribers]) },
        },
        Nodes = [new NodeReport { Name = "n", ChainId = Spec.ChainId, Address = "", Driver = driver }],
    };

    private static JsonObject PeerOf(string id, string agent) =>
        new() { ["peerID"] = id, ["userAgent"] = agent, ["addresses"] = new JsonArray("/ip4/10.0.0.7/tcp/9222") };

    private static string NewPeerId()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        return identity.Id.ToString();
    }
}
