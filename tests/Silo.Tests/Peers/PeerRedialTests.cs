using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Peers;

/// <summary>How often a peer that is down is dialed, in virtual time.</summary>
public sealed class PeerRedialTests
{
    [Theory]
    [InlineData(true, 25, 25)]
    [InlineData(false, 4, 8)]
    public async Task Only_a_static_peer_is_redialed_every_3_seconds_during_a_long_outage(bool isStatic, int least, int most)
    {
        using Socket closedPort = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closedPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using PeerIdentity own = PeerIdentity.Create(KeyType.Ed25519);
        using PeerIdentity peer = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm swarm = new(
            new SwarmOptions(), own, NullLogger.Instance, TimeProvider.System, new SwarmEventDispatcher());
        SwarmHolder holder = new();
        holder.Set(swarm);
        ServedChain chain = new(DevnetChain.Spec, null!) { Options = new() { Peers = isStatic ? [$"{peer.Id}"] : [] } };
        IPeerGrain grain = StubProxy.Of<IPeerGrain>(static (_, _) => Task.FromResult(0L));
        FakeTime time = new();
        FakeLogger<PeerLink> log = new();
        LinkContext context = new(
            StubProxy.Of<IGrainFactory>((_, _) => grain), new PeerEpochs(), _ => { }, new PeerLinkOptions(), time, log,
            CancellationToken.None);
        PeerLink link = new(
            new PeerKey($"{peer.Id}"), peer.Id, holder, new ChainRegistry([chain]), new ClusterPeerIds(), context);

        link.Connect([$"/ip4/127.0.0.1/tcp/{((IPEndPoint)closedPort.LocalEndPoint!).Port}"]);
        for (int step = 0; step < 24; step++)
        {
            await WhenBackingOffAsync();
            time.Advance(TimeSpan.FromSeconds(3));
        }

        await WhenBackingOffAsync();
        link.Stop();
        Assert.InRange(log.Messages().Count(static m => m.Contains("Failed to dial", StringComparison.Ordinal)), least, most);

        // Besides the backoff timer, the link's loop has one timer at first.
        Task WhenBackingOffAsync() =>
            time.WhenArmedAsync(time.Elapsed < SourceLink.AfterFault ? 2 : 1, TestContext.Current.CancellationToken);
    }
}
