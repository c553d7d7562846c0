using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Modules.Heads.Gossip;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Gossip;

/// <summary>A suspension can end only if the silo still receives the suspended signer's blocks.</summary>
public sealed class SuspendedSignerGossipTests
{
    private static readonly SampleChain Chain = new(
        new SampleChainOptions { Profile = SampleProfile.Small, Fork = Fork.Isthmus });
    private static readonly string Topic = BlockTopic.Name(Chain.Spec.ChainId, PayloadVersion.V4);

    private readonly ConcurrentQueue<GossipedBlocks> _reports = new();
    private readonly FakeLogger<BlockGossip> _log = new();
    private readonly SwarmEventDispatcher _siloEvents = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Silo_joins_the_mesh_and_reports_the_block_of_a_suspended_signer_without_accepting_it()
    {
        SampleBlock block = Chain.Blocks(2).Last();
        FakeTime time = new(DateTimeOffset.FromUnixTimeSeconds((long)block.Facts.Timestamp));
        using SampleSequencer sequencer = new(Chain.Spec.ChainId);
        using PeerIdentity siloIdentity = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm silo = new(new SwarmOptions(), siloIdentity, NullLogger.Instance, PatientTime.Instance, _siloEvents);
        await using BlockGossip gossip = Create(siloIdentity, new SignerSet(null) { BuiltIn = $"{sequencer.Address}" }, time);
        gossip.Begin(silo);
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await silo.ListenAsync(listen, Token);

        SwarmEventDispatcher peerEvents = new();
        using PeerIdentity peerIdentity = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm peer = new(new SwarmOptions(), peerIdentity, NullLogger.Instance, PatientTime.Instance, peerEvents);
        await using Gossipsub publisher = new(
            peer, new GossipsubOptions(), new AcceptingHandler(), TimeProvider.System, NullLogger.Instance);
        publisher.Start();
        publisher.Subscribe(Topic);
        peerEvents.Add(publisher);
        await peer.DialAsync(siloIdentity.Id, silo.ListenAddresses, Token);
        await UntilAsync(() => publisher.StatusOf(Topic).Mesh.Count > 0, "The silo does not subscribe.");

        await publisher.PublishAsync(Topic, sequencer.ToMessage(block), Token);

        // The clock stands still until the block is validated, so that the block cannot become too old.
        await UntilAsync(
            () => _log.Messages().Any(static m => m.EndsWith(nameof(GossipRule.NoSigner), StringComparison.Ordinal)),
            "The silo does not ignore the block.");
        await UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return _reports.Any(r => r.BySuspendedSigner.Contains(block.Facts.Id));
            },
            "The silo does not report the block.");
        Assert.All(_reports, static r => Assert.Empty(r.Blocks));
    }

    private static Task UntilAsync(Func<bool> condition, string failure) =>
        SiloWorld.UntilAsync(() => Task.FromResult(condition()), failure);

    private BlockGossip Create(PeerIdentity identity, SignerSet signers, TimeProvider time)
    {
        IHeadGrain heads = StubProxy.Of<IHeadGrain>((_, arguments) => RespondAsync((GossipedBlocks)arguments[0]!, signers));
        ServedChain chain = new(Chain.Spec, new TestStore(null!)) { Options = new() { Following = new FollowOptions() } };
        SiloSettings settings = new() { Chains = [chain], Identity = identity };
        return new BlockGossip(
            settings, new ChainRegistry([chain]), new SignerDirectory(time), StubProxy.Of<IGrainFactory>((_, _) => heads), null!,
            null!, null!, _siloEvents, null!, new ClusterPeerIds(), new ClockSkewMonitor(time), new LocalActivations(), time,
            _log);
    }

    /// <summary>Like a grain, it does not respond synchronously.</summary>
    private async Task<SignerSet> RespondAsync(GossipedBlocks report, SignerSet signers)
    {
        _reports.Enqueue(report);
        await Task.Yield();
        return signers;
    }

    private sealed class AcceptingHandler : IGossipHandler
    {
        public GossipId IdOf(string topic, ReadOnlySpan<byte> data) =>
            new(SHA256.HashData(data).AsSpan(0, GossipedBlockReader.IdSize));

        public ValueTask<GossipVerdict> ValidateAsync(GossipMessage message, CancellationToken cancellationToken) =>
            ValueTask.FromResult(GossipVerdict.Accept);

        public void Misbehaved(PeerId peer, GossipFault fault)
        {
        }
    }
}
