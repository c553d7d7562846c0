using Microsoft.Extensions.DependencyInjection;
using Npgsql;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using OpSync.Storage;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>The full life cycle of a range in a silo.</summary>
public sealed class RangeTests
{
    private const ulong First = 1, Last = 600;

    [Fact]
    public async Task Range_completes_from_mixed_peers_and_penalizes_exactly_the_malicious_ones()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer[] innocent =
        [
            ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"),
            ScriptedPeer.Slow("slow", TimeSpan.FromMilliseconds(30)),
            ScriptedPeer.Silent("silent"), ScriptedPeer.Lacking("lacking", static number => number % 3 == 0),
        ];
        ScriptedPeer[] maliciousPeers =
            [ScriptedPeer.Malformed("malformed"), ScriptedPeer.Wrong("wrong"), ScriptedPeer.Following("fork", TestChain.Fork)];
        await world.AddAsync([.. innocent, .. maliciousPeers]);

        // All peers get equal load from the highest height down, so each malicious peer's first request is above the fork point.
        string range = await world.PostAsync(First, Last, TrustRank.Finalized);
        RangeReport report = await world.EndAsync(range);

        Assert.Equal((RangeState.Complete, Last - First + 1), (report.State, report.Stored));
        await world.AssertHoldsAsync(First, Last);
        await world.BudgetReturnsAsync();

        foreach (ScriptedPeer peer in innocent)
        {
            PeerReport reported = await world.Peer(peer.Id).GetReport();
            Assert.Equal((0, 0), (reported.Malformed, reported.Rejected));
            Assert.True(reported.Score >= -9 && reported.BannedUntil is null, $"{peer.Id}: {reported.Score}");
        }

        await SiloWorld.UntilAsync(async () => (await world.Peer("wrong").GetReport()).Rejected > 0, "wrong was not charged.");
        await SiloWorld.UntilAsync(async () => (await world.Peer("fork").GetReport()).Rejected > 0, "fork was not charged.");
        await SiloWorld.UntilAsync(
            async () => (await world.Peer("malformed").GetReport()).Malformed > 0, "malformed was not charged.");
        Assert.Equal(0, (await world.Peer("malformed").GetReport()).Rejected);
        foreach (ScriptedPeer peer in maliciousPeers) Assert.True((await world.Peer(peer.Id).GetReport()).Score < 0, peer.Id);

        Assert.All(world.ScriptedPeers.Log, asked => Assert.InRange(asked.Number, First, Last));
        Assert.All(innocent.Concat(maliciousPeers), peer => Assert.InRange(peer.InFlightMost, 1, 16));
    }

    [Fact]
    public async Task Range_stalls_with_NoPeers_when_every_peer_grain_call_throws_synchronously()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(
            new WorldOptions { Services = services => services.AddSingleton<IOutgoingGrainCallFilter>(new NoPeers()) });
        foreach (string peer in (string[])["p-1", "p-2", "p-3"])
            await world.Chain.PeerChanged(new PeerAvailabilityUpdate(peer, true, 16));

        string range = await world.PostAsync(First, Last);

        RangeReport report = await world.UntilAsync(range, r => r.StallCode == nameof(StallReason.NoPeers));
        Assert.Equal((RangeState.Running, 0), (report.State, report.InFlight));
        Assert.Contains("None of 3 peers is available for block 600 (Unreachable)", report.StallText, StringComparison.Ordinal);
    }

    /// <summary>
    /// The peer considers the height out of range by its own clock, so the request is at fault and not the peer.
    /// </summary>
    [Fact]
    public async Task InvalidRequest_result_code_counts_as_not_found_and_keeps_the_peers_score_and_rate()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer ahead = new("behind", (number, _) => Task.FromResult(new PeerAnswer(
            number > 300 ? [(byte)ResultCode.InvalidRequest] : TestChain.Right.WireAt(number))));
        await world.AddAsync(ahead);
        string range = await world.PostAsync(1, 400);
        await world.UntilAsync(range, r => r.StallCode == nameof(StallReason.NobodyHasHeight));

        string other = await world.PostAsync(1, 300);

        Assert.Equal(RangeState.Complete, (await world.EndAsync(other)).State);
        PeerReport report = await world.Peer("behind").GetReport();
        Assert.True(report.Score > 0, $"Its score is {report.Score}.");
        Assert.Equal((0L, 5_000.0), (report.Failed, report.Rate));
        Assert.True(report.NotFound > 0);
    }

    [Fact]
    public async Task Malicious_header_source_is_penalized_and_replaced_by_an_honest_one()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer malicious = ScriptedPeer.Lacking("lying", static _ => true), honest = ScriptedPeer.Honest("honest");
        (malicious.Headers, honest.Headers) = (TestChain.Wrong, TestChain.Right);
        await world.AddAsync(malicious);
        string range = await world.PostAsync(First, Last);
        await SiloWorld.UntilAsync(
            async () => await world.Peer("lying").GetReport() is { } reported && reported.Malformed + reported.Rejected > 0,
            "The faulty peer was not reported.");

        await world.AddAsync(honest);
        RangeReport report = await world.EndAsync(range);

        Assert.Equal(RangeState.Complete, report.State);
        await world.AssertHoldsAsync(First, Last);
        PeerReport innocent = await world.Peer("honest").GetReport();
        Assert.Equal((0, 0), (innocent.Malformed, innocent.Rejected));
    }

    /// <summary>The ranges' exceptions reach the chain grain from whichever silo hosts them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Ranges_with_database_failures_block_no_other_range_and_resume_later(bool reported)
    {
        Exception Away()
        {
            NpgsqlException away = new("It is unreachable.", new IOException());
            return reported ? new StoreUnavailableException("The database does not answer.", away) : away;
        }

        await using SiloWorld world = await SiloWorld.StartAsync();
        List<string> failing = [];
        for (ulong first = 1; first < 50; first += 10) failing.Add(await world.PostAsync(first, first + 9));
        string other = await world.PostAsync(101, 150);
        await world.KillAsync();
        world.Prepare = store => store.FailIslands = range => range.First < 50 ? Away() : null;
        await world.StartSiloAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));

        Assert.Equal(RangeState.Complete, (await world.EndAsync(other)).State);

        world.Store.FailIslands = null;
        foreach (string range in failing) Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
    }

    /// <summary>Makes every call to a peer grain throw synchronously.</summary>
    private sealed class NoPeers : IOutgoingGrainCallFilter
    {
        public Task Invoke(IOutgoingGrainCallContext context) =>
            context.InterfaceMethod.DeclaringType == typeof(IPeerGrain)
                ? throw new OrleansException("There is no room for another peer.")
                : context.Invoke();
    }
}
