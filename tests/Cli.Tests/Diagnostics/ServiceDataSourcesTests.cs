using OpSync.Cli.Diagnostics;
using OpSync.Contracts.Nodes;
using OpSync.Contracts.Peers;
using OpSync.Model;
using Xunit;

namespace OpSync.Cli.Tests.Diagnostics;

/// <summary>The backfill check of a running service.</summary>
public sealed class ServiceDataSourcesTests
{
    private static readonly NodeReport Driven = new() { Name = "a", ChainId = 10, Address = "", Driver = NodeSetup.SoleDriver };
    private static readonly PeerReport Peer = new() { PeerId = "peer", Chains = [10], Connected = true };

    [Fact]
    public void Failing_endpoint_gets_its_own_advice_instead_of_the_advice_to_add_one()
    {
        PeerReport endpoint = Peer with { PeerId = "rpc:provider", Connected = false, Problem = "402", Advice = "Pay." };

        CheckResult check = ServiceDataSources.Check("chain", [Driven], [], [endpoint]);

        Assert.Equal((Severity.Warning, "Pay."), (check.Level, check.Advice));
        Assert.Contains("rpc:provider is unusable: 402", check.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(NodeSetup.SoleDriver, true, Severity.Warning)]
    [InlineData(null, true, Severity.Notice)]
    [InlineData(NodeSetup.Observe, true, null)]
    [InlineData(NodeSetup.Observe, false, Severity.Warning)]
    public void Second_client_helps_only_if_it_has_another_driver_and_is_connected(
        string? driver, bool isConnected, Severity? expected)
    {
        NodeReport[] nodes = [Driven, Driven with { Name = "b", Driver = driver }];
        PeerReport[] sources = [Peer with { PeerId = "node:a" }, Peer with { PeerId = "node:b", Connected = isConnected }];

        Assert.Equal(expected, ServiceDataSources.Check("chain", nodes, [], sources).Level);
    }

    [Theory]
    [InlineData(NodeSetup.SoleDriver, "rpc:b:8545", Severity.Warning)]
    [InlineData(null, "rpc:b:8545", Severity.Notice)]
    [InlineData(NodeSetup.Observe, "rpc:b:8545", null)]
    [InlineData(NodeSetup.SoleDriver, "rpc:provider", null)]
    public void Usable_endpoint_that_is_a_replica_counts_as_that_replica(string? driver, string endpoint, Severity? expected)
    {
        NodeReport[] nodes = [Driven, Driven with { Name = "b", Driver = driver, RpcId = "rpc:b:8545" }];

        Assert.Equal(expected, ServiceDataSources.Check("chain", nodes, [endpoint], [Peer with { PeerId = endpoint }]).Level);
    }

    [Theory]
    [InlineData("http://r1:8551", null, "rpc:r1:8545", Severity.Notice)]
    [InlineData("http://[fd00::1]:8551", null, "rpc:[fd00::1]~1f0c2a9b", Severity.Notice)]
    [InlineData("http://r1:8551", "rpc:r1:9545", "rpc:r1:8545", null)]
    [InlineData("http://r1:8551", null, "rpc:r10:8545", null)]
    public void Endpoint_on_the_host_of_a_replica_without_rpc_is_undetermined(
        string engine, string? rpcId, string endpoint, Severity? expected)
    {
        NodeReport[] nodes = [Driven with { Address = engine, RpcId = rpcId }];

        Assert.Equal(expected, ServiceDataSources.Check("chain", nodes, [endpoint], []).Level);
        Assert.Null(ServiceDataSources.Check("chain", nodes, [endpoint, "rpc:provider"], []).Level);
    }

    [Fact]
    public void Sole_driver_fails_only_if_every_peer_is_ruled_out()
    {
        Assert.Equal(Severity.Warning, LevelOf(Driven, Peer with { GossipOnly = true }));
        Assert.Equal(Severity.Warning, LevelOf(Driven, Peer with { Problem = "does not serve the chain" }));
        Assert.Equal(Severity.Warning, LevelOf(Driven, Peer with { BannedUntil = DateTimeOffset.MaxValue }));
        Assert.Equal(Severity.Notice, LevelOf(Driven, Peer with { RestingUntil = DateTimeOffset.MaxValue }));
        Assert.Equal(Severity.Notice, LevelOf(Driven, new PeerReport { PeerId = "unreadable" }));
    }

    [Fact]
    public void Client_that_may_fill_a_gap_itself_gets_a_notice()
    {
        Assert.Equal(Severity.Notice, LevelOf(Driven with { Driver = null }));
        Assert.Equal(Severity.Notice, LevelOf(Driven with { SyncMode = NodeSyncMode.ExecutionLayer }));
    }

    private static Severity? LevelOf(NodeReport node, params PeerReport[] sources) =>
        ServiceDataSources.Check("chain", [node], [], sources).Level;
}
