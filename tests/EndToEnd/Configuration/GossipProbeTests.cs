using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Cli.Diagnostics;
using OpSync.Codec.OpStack;
using OpSync.Codec.Secp256k1;
using OpSync.Demo.Samples;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary>The check of <c>opsync doctor</c> that waits for a gossiped block.</summary>
public sealed class GossipProbeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(17);
    private static readonly DiscoveryOptions Local = new() { Listen = new IPEndPoint(IPAddress.Loopback, 0) };
    private static readonly SampleChain Chain =
        new(new SampleChainOptions { Profile = SampleProfile.Small, Fork = Fork.Isthmus });

    [Fact]
    public async Task Peer_of_another_chain_fails_the_check()
    {
        await using GossipOpNode peer = await GossipOpNode.StartAsync(Networks.OpMainnet);
        (bool? hasBlock, string text) = await RunAsync(new(Chain.Spec, default, PatientTime.Instance), peer, TimeSpan.Zero);
        Assert.False(hasBlock);
        Assert.EndsWith("No connected peer subscribes to the chain's block topic.", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Peer_that_rejects_the_connection_leaves_the_result_unknown(bool hasOtherPeer)
    {
        await using GossipOpNode other = await GossipOpNode.StartAsync(Networks.OpMainnet);
        using TcpListener full = new(IPAddress.Loopback, 0);
        full.Start();
        Multiaddr address = Multiaddr.FromEndPoint((IPEndPoint)full.LocalEndpoint);
        Assert.True(Multiaddr.TryParse(other.Address, out Multiaddr? otherAddress));
        Multiaddr[] peers = hasOtherPeer ? [address, otherAddress] : [address];
        GossipProbe probe = new(Chain.Spec, default, PatientTime.Instance);

        Task<(bool? HasBlock, string Text)> check = probe.RunAsync(peers, TimeSpan.Zero, TestContext.Current.CancellationToken);
        (await full.AcceptSocketAsync(TestContext.Current.CancellationToken)).Dispose();

        (bool? hasBlock, string text) = await check;
        Assert.Null(hasBlock);
        Assert.Contains("allowlist", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Gossiped_block_passes_the_check_only_with_the_expected_signer(bool isExpected)
    {
        SampleBlock block = Chain.Blocks(3).Last();
        FakeTime time = new(DateTimeOffset.FromUnixTimeSeconds((long)block.Facts.Timestamp));
        using SampleSequencer sequencer = new(Chain.Spec.ChainId);
        await using GossipOpNode peer = await GossipOpNode.StartAsync(Chain.Spec);
        GossipProbe probe = new(Chain.Spec, isExpected ? sequencer.Address : default, time);
        Task<(bool? HasBlock, string Text)> check = RunAsync(probe, peer, Timeout);
        await TestTime.UntilAsync(() => Task.FromResult(peer.HasSubscriber), static isSubscribed => isSubscribed);

        await peer.PublishAsync(PayloadVersion.V4, block.Ssz);
        await TestTime.SpinUntilAsync(() => check.IsCompleted, () => time.Advance(probe.Rejection is null ? default : Timeout));

        (bool? hasBlock, string text) = await check;
        Assert.Equal(isExpected, hasBlock);
        Assert.Contains(isExpected ? $"block {block.Facts.Id.Number}" : peer.Signer, text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Block_from_a_discovered_peer_passes_the_check()
    {
        SampleBlock block = Chain.Blocks(3).Last();
        FakeTime time = new(DateTimeOffset.FromUnixTimeSeconds((long)block.Facts.Timestamp));
        using SampleSequencer sequencer = new(Chain.Spec.ChainId);
        await using GossipOpNode peer = await GossipOpNode.StartAsync(Chain.Spec);
        Assert.True(Multiaddr.TryParse(peer.Address, out Multiaddr? address));
        using NodeKey key = peer.CopyNodeKey();
        NodeRecordBuilder entries = new();
        entries.SetOpStack(Chain.Spec.ChainId);
        await using DiscoveryService advertised = DiscoveryService.Start(
            key, entries, Local with { TcpPort = address.TcpPort }, static _ => false, TimeProvider.System, NullLogger.Instance);
        Bootnode bootnode = new(key.PublicKey, "127.0.0.1", advertised.LocalEndPoint.Port);

        Task<(bool? HasBlock, string Text)> check = new GossipProbe(Chain.Spec, sequencer.Address, time)
            .RunAsync(Local with { Bootnodes = [bootnode] }, Timeout, TestContext.Current.CancellationToken);
        await TestTime.UntilAsync(() => Task.FromResult(peer.HasSubscriber), static isSubscribed => isSubscribed);
        await peer.PublishAsync(PayloadVersion.V4, block.Ssz);

        Assert.True((await check).HasBlock);
    }

    [Fact]
    public async Task Discovery_without_a_responding_bootnode_names_that_cause()
    {
        GossipProbe probe = new(Chain.Spec, default, PatientTime.Instance);
        (bool? hasBlock, string text) = await probe.RunAsync(Local, TimeSpan.Zero, TestContext.Current.CancellationToken);
        Assert.False(hasBlock);
        Assert.EndsWith("No discovery bootnode responded.", text, StringComparison.Ordinal);
    }

    private static Task<(bool? HasBlock, string Text)> RunAsync(GossipProbe probe, GossipOpNode peer, TimeSpan timeout)
    {
        Assert.True(Multiaddr.TryParse(peer.Address, out Multiaddr? address));
        return probe.RunAsync([address], timeout, TestContext.Current.CancellationToken);
    }
}
