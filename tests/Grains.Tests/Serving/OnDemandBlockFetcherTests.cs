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

        Assert.Equal(wire, await FindAsync(peer, height));
        Assert.Equal(2, calls);
    }

    [Theory]
    [InlineData(null, true, 1)]
    [InlineData("The disk is nearly full.", true, 0)]
    [InlineData(null, false, 0)]
    [InlineData(null, null, 0)]
    public async Task Block_is_forwarded_but_not_stored_in_the_reserve_or_beyond_the_caller_quota(
        string? diskWait, bool? isAdmitted, int expectedPosts)
    {
        int posts = 0;
        byte[] wire = TestChain.Right.WireAt(Number);
        PeerResponse response = new(FetchOutcome.Good, new[] { CheckedBlock.Of(TestChain.Right[Number], wire) });
        IPeerGrain peer = StubProxy.Of<IPeerGrain>(
            (method, _) => method.Name == nameof(IPeerGrain.LinkChanged) ? Task.FromResult(1L) : Task.FromResult(response));
        IBlockGrain height = StubProxy.Of<IBlockGrain>((_, _) =>
        {
            Interlocked.Increment(ref posts);
            return Task.FromResult(new BlockPostResult(BlockPostOutcome.Queued, null));
        });

        Assert.Equal(wire, await FindAsync(peer, height, diskWait, isAdmitted));
        Assert.Equal(expectedPosts, posts);
    }

    /// <summary>Requests a block whose child is stored.</summary>
    /// <param name="isAdmitted">Whether the caller quota admits the block; null if the chain's grain does not respond.</param>
    private static async Task<byte[]?> FindAsync(
        IPeerGrain peer, IBlockGrain height, string? diskWait = null, bool? isAdmitted = true)
    {
        IChainStoreGrain quota = StubProxy.Of<IChainStoreGrain>(
            (_, _) => isAdmitted is { } known ? Task.FromResult(known) : Task.FromException<bool>(new TimeoutException()));
        object[] stubs = [peer, height, quota];
        IGrainFactory grains = StubProxy.Of<IGrainFactory>(
            (method, _) => Array.Find(stubs, method.ReturnType.IsInstanceOfType) ?? peer);
        BlockRun child =
            new(new BlockRange(Number + 1, Number + 1), TestChain.Right.HashAt(Number + 1), TestChain.Right.HashAt(Number));
        IBlockStore store = StubProxy.Of<IBlockStore>((method, _) => method.Name switch
        {
            nameof(IBlockStore.GetRunsAsync) => new ValueTask<IReadOnlyList<BlockRun>>([child]),
            nameof(IBlockStore.CheckCallerSpaceAsync) => new ValueTask<string?>(diskWait),
            _ => (object)default(ValueTask<StoredBlock?>),
        });
        ServedChain chain = new(TestChain.Right.Spec, store)
        {
            Options = new() { Following = new FollowOptions(), CallerQuota = 1 },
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
        byte[]? found = await missing.FindAsync(chain, Number, own.Id, Token);
        links.Stop();
        return found;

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
