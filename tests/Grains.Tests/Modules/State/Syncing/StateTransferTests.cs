using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Serving;
using OpSync.Silo.Storing;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.State.Syncing;

/// <summary>Transfers a state of about 20,000 accounts and slots between services over libp2p.</summary>
public sealed class StateTransferTests
{
    private static readonly ServeOptions Quick = new()
    {
        PeerRate = 10_000,
        PeerBurst = 10_000,
        TotalRate = 10_000,
        TotalBurst = 10_000,
    };

    /// <summary>Serves 32 nodes twice per second.</summary>
    private static readonly ServeOptions Slow = new()
    {
        PeerRate = 2,
        PeerBurst = 2,
        Bulk = new BulkOptions { NodesPerBlock = 32 },
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task State_sync_completes_with_one_malicious_and_one_slow_peer()
    {
        TestState state = new(seed: 3, accounts: 6_000, slotsMax: 15);
        await using StateHolder giving = await StateHolder.MakeAsync(state), taking = await StateHolder.MakeAsync();
        BlockId block = await StateBlocks.AddAsync(taking.Directory.Blocks, 7, state.Root);
        int lies = 0;
        ITrieStore lying = StubProxy.Over<ITrieStore>(
            (await giving.Chain.Tries!.FindAsync(create: false, Token))!, (method, args) =>
                method.Name == nameof(ITrieStore.GetAsync) ? Lie((IReadOnlyList<Hash32>)args[0]!) : null);
        using PeerIdentity honestId = PeerIdentity.Create(KeyType.Ed25519), slowId = PeerIdentity.Create(KeyType.Ed25519);
        using PeerIdentity liarId = PeerIdentity.Create(KeyType.Ed25519), ownId = PeerIdentity.Create(KeyType.Ed25519);
        await using ServeNode honest = await ServeAsync(giving.Chain, honestId, Quick);
        await using ServeNode slow = await ServeAsync(giving.Chain, slowId, Slow);
        await using ServeNode malicious = await ServeAsync(
            new ServedChain(giving.Chain.Spec, giving.Chain.Store)
            {
                Tries = new StateTries((_, _) => Task.FromResult<ITrieStore?>(lying))
            },
            liarId, Quick);

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<TimeProvider>(PatientTime.Instance);
        FastSiloStart.AddTo(builder.Services);
        builder.AddOpSyncSilo(new SiloSettings { Chains = [taking.Chain], State = taking.Directory.State, Identity = ownId });
        using IHost host = builder.Build();
        await host.StartAsync(Token);
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        foreach ((PeerIdentity id, ServeNode node) in new[] { (honestId, honest), (slowId, slow), (liarId, malicious) })
        {
            await grains.GetChain(TestChain.Id).AddPeer(
                id.Id.ToString(), [.. node.Addresses.Select(a => a.ToString())], configured: true);
        }

        await SiloWorld.UntilAsync(
            async () => (await grains.GetChain(TestChain.Id).GetReport()).UsablePeerIds.Length == 3, "Not all are connected.");
        Assert.Null((await grains.GetStateSync(TestChain.Id).Post(block)).Refusal);
        StateReport report = null!;
        await SiloWorld.UntilAsync(
            async () => (report = (await grains.GetStateSync(TestChain.Id).List())[0]).State != StateSyncState.Running,
            () => report.ToString());

        Assert.Equal((StateSyncState.Complete, state.Items.Count), (report.State, report.Stored));
        Assert.True(lies > 0, "The faulty peer got no request.");
        ITrieStore store = (await taking.Chain.Tries!.FindAsync(create: false, Token))!;
        foreach (KeyValuePair<StateItemKey, byte[]>[] part in state.Items.Chunk(4_000))
            Assert.Equal(part.Select(i => i.Value), await store.GetAsync([.. part.Select(i => i.Key.StoreKey)], Token));
        await host.StopAsync(Token);

        ValueTask<IReadOnlyList<byte[]?>> Lie(IReadOnlyList<Hash32> keys)
        {
            Interlocked.Increment(ref lies);
            return new([.. keys.Select(k => k.ToArray())]);
        }
    }

    [Fact]
    public async Task Peer_that_has_not_announced_its_protocols_yet_is_queried_for_state_items()
    {
        TestState state = new(seed: 4, accounts: 50, slotsMax: 5);
        await using StateHolder giving = await StateHolder.MakeAsync(state);
        using PeerIdentity giver = PeerIdentity.Create(KeyType.Ed25519), taker = PeerIdentity.Create(KeyType.Ed25519);
        await using ServeNode node = await ServeAsync(giving.Chain, giver, Quick);

        // No observer receives the peer's identify message.
        await using Swarm client = new(new SwarmOptions(), taker, NullLogger.Instance, PatientTime.Instance);
        Assert.True((await client.DialAsync(giver.Id, node.Addresses, Token)).IsConnected);
        GetStateItemsRequest question = new([new StateItemKey(state.Root, IsCode: false)]);
        PeerResponse answer = await DeafLinks.AskAsync(client, giver.Id, giving.Chain, question);
        Assert.Equal(FetchOutcome.Good, answer.Outcome);
        Assert.Equal(state.Root, Assert.Single(Assert.IsType<StateItemsResponse>(answer.Value).Hashes));
    }

    private static async Task<ServeNode> ServeAsync(ServedChain chain, PeerIdentity identity, ServeOptions options)
    {
        Assert.True(Multiaddr.TryParse("/ip4/127.0.0.1/tcp/0", out Multiaddr? listen));
        return await ServeNode.StartAsync(
            new ChainRegistry([chain]), identity, [listen], options, new SwarmOptions(), PatientTime.Instance,
            NullLogger.Instance, Token);
    }
}
