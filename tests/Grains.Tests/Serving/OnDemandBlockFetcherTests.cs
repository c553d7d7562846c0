using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Fetching;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Serving;

/// <summary>A requested block that is not stored is fetched from other peers, even if one of them fails.</summary>
public sealed class OnDemandBlockFetcherTests
{
    private const ulong Number = 7;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Second_peer_is_queried_if_a_call_fails_for_the_first(bool isQuestion)
    {
        int calls = 0;
        byte[] wire = TestChain.Right.WireAt(Number);
        CheckedBlock block = CheckedBlock.Of(TestChain.Right[Number], wire);
        IPeerGrain peer = StubProxy.Of<IPeerGrain>((method, _) =>
            method.Name == nameof(IPeerGrain.LinkChanged) ? Task.FromResult(1L)
            : isQuestion && Interlocked.Increment(ref calls) == 1 ? Task.FromException<PeerResponse>(new ArgumentException("odd"))
            : Task.FromResult(new PeerResponse(FetchOutcome.Good, new[] { block })));
        IBlockGrain height = StubProxy.Of<IBlockGrain>((_, _) => !isQuestion && Interlocked.Increment(ref calls) == 1
            ? Task.FromException<BlockPostResult>(new TimeoutException("its silo is gone"))
            : Task.FromResult(new BlockPostResult(BlockPostOutcome.Queued, null)));
        IGrainFactory grains = StubProxy.Of<IGrainFactory>(
            (method, _) => method.GetGenericArguments() is [var one] && one == typeof(IBlockGrain) ? height : peer);

        ServedChain chain = new(TestChain.Right.Spec, StubProxy.Of<IBlockStore>((_, _) => default(ValueTask<StoredBlock?>)))
        {
            Options = new() { Following = new FollowOptions() },
        };
        SwarmHolder holder = new();
        using PeerIdentity own = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm swarm = new(new SwarmOptions(), own, NullLogger.Instance, PatientTime.Instance);
        holder.Set(swarm);
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await swarm.ListenAsync(listen, Token);
        PeerLinks links = new(
            holder, new ChainRegistry([chain]), [], grains,
            new SwarmBlocklist(new AccessList(PatientTime.Instance)), new PeerEpochs(),
            new ClusterPeerIds(), sender: null!, reports: null!, Options.Create(new PeerLinkOptions()), PatientTime.Instance,
            NullLogger<PeerLinks>.Instance);
        using PeerIdentity first = PeerIdentity.Create(KeyType.Ed25519), second = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm one = await JoinAsync(first), other = await JoinAsync(second);

        SourceFailoverClient inquiries = new(grains, PatientTime.Instance, NullLogger<SourceFailoverClient>.Instance);
        OnDemandBlockFetcher missing = new(
            links, new SignerDirectory(), inquiries, grains, PatientTime.Instance, NullLogger<OnDemandBlockFetcher>.Instance);
        Assert.Equal(wire, await missing.FindAsync(chain, Number, own.Id, Token));
        Assert.Equal(2, calls);
        links.Stop();

        async Task<Swarm> JoinAsync(PeerIdentity identity)
        {
            Swarm joined = new(new SwarmOptions(), identity, NullLogger.Instance, PatientTime.Instance);
            Assert.True((await joined.DialAsync(own.Id, swarm.ListenAddresses, Token)).IsConnected);

            // The dialer completes the handshake before the listener does.
            await SiloWorld.UntilAsync(() => Task.FromResult(swarm.IsConnected(identity.Id)), "The peer is not connected.");
            links.Connect(new PeerKey(identity.Id.ToString()), [], epoch: 1);
            links.Identified(identity.Id, new IdentifyInfo { Protocols = [.. chain.Protocols] });
            return joined;
        }
    }
}
