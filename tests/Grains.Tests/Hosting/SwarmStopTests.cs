using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Modules.Heads.Gossip;
using OpSync.Modules.Heads.Tip;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Fetching;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.Sync.Fetching;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Hosting;

/// <summary>Shutdown of a silo's swarm, which peers may delay.</summary>
public sealed class SwarmStopTests
{
    private const string Protocol = "/test/never/1";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stop_past_its_deadline_does_not_wait_for_a_hung_handler()
    {
        FakeTime time = new();
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519), other = PeerIdentity.Create(KeyType.Ed25519);
        SwarmHolder holder = new();
        holder.Set(new Swarm(new SwarmOptions(), identity, NullLogger.Instance, time));
        TaskCompletionSource begun = new(), end = new();
        holder.Value.Handle(Protocol, async (_, _) =>
        {
            begun.SetResult();
            await end.Task;
        });
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        await holder.Value.ListenAsync(listen, Token);
        await using Swarm client = new(new SwarmOptions(), other, NullLogger.Instance, PatientTime.Instance);
        await client.DialAsync(identity.Id, holder.Value.ListenAddresses, Token);
        OpenResult opened = await client.OpenStreamAsync(identity.Id, [Protocol], Token);
        Assert.True(opened.IsOpened);
        await opened.Stream.WriteAsync(new byte[1], Token);   // the remote side may not see the stream before the first write
        await begun.Task.WaitAsync(TestTime.Max, Token);

        await Service(holder, identity, time).StopAsync(new CancellationToken(canceled: true)).WaitAsync(TestTime.Max, Token);

        Task ended = holder.Value.DisposeAsync().AsTask();
        Assert.False(ended.IsCompleted);   // the swarm's own timeout has not expired
        end.SetResult();
        await SiloWorld.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(ended.IsCompleted);
            },
            "The swarm does not end.");
    }

    private static SwarmService Service(SwarmHolder holder, PeerIdentity identity, TimeProvider time)
    {
        SiloSettings settings = new() { Chains = [], State = null!, Identity = identity };
        ChainRegistry chains = new([]);
        AccessList access = new(time);
        SwarmBlocklist exclusions = new(access);
        ByteBudget budget = new(64 << 20);
        IOptions<PeerLinkOptions> options = Options.Create(new PeerLinkOptions());
        FetchReporter reports = new(SilentGrains.Create(), time, NullLogger<FetchReporter>.Instance);
        Verifier verifier = new(
            chains, null!, null!, reports, new VerifierStats(), new SignerDirectory(),
            NullLogger<Verifier>.Instance);
        PeerRequestSender asker = new(chains, budget, verifier, reports, options, time, NullLogger<PeerRequestSender>.Instance);
        PeerLinks links = new(
            holder, chains, [], null!, exclusions, new PeerEpochs(), new ClusterPeerIds(), asker, reports, options, time,
            NullLogger<PeerLinks>.Instance);
        BlocklistSync clusterAccess = new(
            null!, exclusions, links, new LocalPeerInfo(settings, holder), time, NullLogger<BlocklistSync>.Instance);
        BlockGossip gossip = new(
            settings, chains, new SignerDirectory(), null!, budget, null!,
            new TipBufferRegistry(), new SwarmEventDispatcher(), new SignedBlockFetcher(
                links, null!, new SignerDirectory()),
            new ClusterPeerIds(), new ClockSkewMonitor(time), new LocalActivations(), time, NullLogger<BlockGossip>.Instance);
        ExecutionNetwork nodes = new(chains, settings.Identity, time, NullLogger.Instance);
        return new SwarmService(
            settings, holder, access, new SwarmEventDispatcher(), links, null!, [gossip], nodes,
            new PeerFinder(settings, chains, nodes, links, null!, null!, null!, null!, time, NullLogger<PeerFinder>.Instance),
            clusterAccess, null!,
            new FetchDrainer(links, asker, verifier, reports, budget, [], time), time,
            NullLogger<SwarmService>.Instance);
    }
}
