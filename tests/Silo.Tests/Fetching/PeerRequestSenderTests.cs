using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Peers;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Fetching;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Requests end when their range is canceled or they time out, and release their reserved memory.</summary>
public sealed class PeerRequestSenderTests : IDisposable
{
    private static readonly RangeKey s_range = new(TestChain.Id, "range", 2);
    private readonly FakeTime _time = new();
    private readonly ByteBudget _full = new(2 * ByteBudget.Reserve);
    private readonly PeerKey _peer;
    private readonly PeerLinks _links;

    public PeerRequestSenderTests()
    {
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        _peer = new PeerKey(identity.Id.ToString());
        IPeerGrain peer = StubProxy.Of<IPeerGrain>((_, _) => Task.CompletedTask);
        IGrainFactory grains = StubProxy.Of<IGrainFactory>((_, _) => peer);
        IOptions<PeerLinkOptions> options = Options.Create(new PeerLinkOptions { RoomWaitMax = TimeSpan.FromMinutes(1) });
        ChainRegistry chains = new([new ServedChain(TestChain.Right.Spec, null!)]);
        PeerRequestSender asker = new(
            chains, _full, null!, new FetchReporter(grains, _time, NullLogger<FetchReporter>.Instance), options, _time,
            NullLogger<PeerRequestSender>.Instance);
        _links = new PeerLinks(
            new SwarmHolder(), chains, [], grains, new SwarmBlocklist(new AccessList(_time)), new PeerEpochs(), own: null!, asker,
            reports: null!, options, _time, NullLogger<PeerLinks>.Instance);
        Assert.True(_full.TryTake(ByteBudget.Reserve, urgent: false));
    }

    public void Dispose() => _links.Stop();

    [Fact]
    public async Task Canceled_range_ends_its_own_requests_and_not_those_of_other_ranges()
    {
        _links.Connect(_peer, [], epoch: 1);
        Task<PeerResponse> cancelled = AskAsync(s_range), other = AskAsync(s_range with { RangeId = "other" });

        _links.Cancel(_peer, s_range);
        Assert.Equal(FetchOutcome.OurFault, (await cancelled).Outcome);
        Assert.False(other.IsCompleted);

        _links.Stop();
        Assert.Equal(FetchOutcome.OurFault, (await other).Outcome);
        Assert.Equal(ByteBudget.Reserve, _full.Used);
    }

    [Fact]
    public async Task Request_without_memory_budget_times_out_as_OurFault_and_leaks_no_reservation()
    {
        _links.Connect(_peer, [], epoch: 1);
        Task<PeerResponse> asked = AskAsync(null);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(FetchOutcome.OurFault, (await asked).Outcome);   // no memory was available for its response
        Assert.Equal(ByteBudget.Reserve, _full.Used);

        _full.Return(ByteBudget.Reserve, urgent: false);
        Assert.Equal(FetchOutcome.OurFault, (await AskAsync(null)).Outcome);   // the swarm has not started
        Assert.Equal(0, _full.Used);
    }

    [Fact]
    public async Task Data_source_without_a_link_is_not_queried() =>
        Assert.Equal(FetchOutcome.NotAsked, (await AskAsync(s_range)).Outcome);

    [Fact]
    public async Task Request_from_a_superseded_activation_is_rejected()
    {
        _links.Connect(_peer, [], epoch: 2);
        Task<PeerResponse> asked = AskAsync(s_range, epoch: 2);
        Assert.Equal(FetchOutcome.OurFault, (await AskAsync(s_range, epoch: 1)).Outcome);
        Assert.False(asked.IsCompleted);
    }

    private Task<PeerResponse> AskAsync(RangeKey? range, long epoch = 1) =>
        _links.SendAsync(_peer, TestChain.Id, new GetHeadersRequest(100, null, 10) { Range = range }, epoch);
}
