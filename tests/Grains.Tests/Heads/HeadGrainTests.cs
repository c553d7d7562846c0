using System.Text;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Demo.Samples;
using OpSync.Grains.Tests.Kit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.Sync.Heads;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Heads;

/// <summary>A chain that is followed: what is missing below a trusted head is fetched without anybody's order.</summary>
public sealed class HeadGrainTests
{
    private static readonly SampleSequencer Sequencer = new(TestChain.Id);

    private static readonly WorldOptions Signed = new() { Following = new ChainFollowing { Signer = Sequencer.Address } };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Gap_below_a_signed_block_closes_by_itself(int silos)
    {
        await using World world = await World.StartAsync(Signed with { Silos = silos });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await HearAsync(world, TestChain.Right, 100);
        await HearAsync(world, TestChain.Right, 400);
        await UntilStoredAsync(world, TestChain.Right.IdAt(400));
        await world.AssertHoldsAsync(100, 400, TrustRank.Signed);
        HeadsReport report = await Heads(world).GetReport();
        Assert.Equal((100UL, 0UL, HeadSource.Signature), (report.From, report.Missing, report.Unsafe?.By));
    }

    [Fact]
    public async Task Killed_service_goes_on_where_it_was()
    {
        await using World world = await World.StartAsync(
            Signed with { Following = Signed.Following with { Depth = ChainFollowing.All } });
        ScriptedPeer half = ScriptedPeer.Lacking("half", static n => n < 300);
        await world.AddAsync(half);
        await HearAsync(world, TestChain.Right, 600);
        await World.UntilAsync(async () => (await world.Chain.GetReport()).OwnRangeIds?.Length == 1, "Nobody asks for the gap.");
        await World.UntilAsync(async () => (await world.Store.CountAsync(Token)) > 250, "Nothing was stored.");
        world.ExpectFaults();
        await world.KillAsync();
        await world.StartSiloAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await UntilStoredAsync(world, TestChain.Right.IdAt(600));
        await world.AssertHoldsAsync(1, 600, TrustRank.Signed);
    }

    [Fact]
    public async Task Fork_that_the_sequencer_goes_on_with_replaces_the_other()
    {
        await using World world = await World.StartAsync(Signed);
        ScriptedPeer old = ScriptedPeer.Honest("old");
        await world.AddAsync(old);
        await HearAsync(world, TestChain.Right, 250);
        await HearAsync(world, TestChain.Right, 350);
        await UntilStoredAsync(world, TestChain.Right.IdAt(350));

        world.Lose("old");
        old.IsReachable = false;
        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));
        await HearAsync(world, TestChain.Fork, 360);
        await UntilStoredAsync(world, TestChain.Fork.IdAt(360));
        Island whole = Assert.Single(await world.Store.GetIslandsAsync(new BlockRange(250, 360), TrustRank.Signed, Token));
        Assert.Equal(TestChain.Fork.HashAt(360), whole.LastHash);
        Reorganisation change = Assert.Single((await Heads(world).GetReport()).Reorganisations);
        Assert.Equal((300UL, TestChain.Right.IdAt(350)), (change.First, change.Left));
        Assert.Equal(TestChain.Fork.IdAt(change.Taken.Number), change.Taken);   // with those that waited for their parents
        Assert.InRange(change.Taken.Number, 351UL, 360UL);
    }

    [Fact]
    public async Task Block_that_an_operator_named_stays_whatever_the_sequencer_signs()
    {
        await using World world = await World.StartAsync(Signed);
        await world.AddAsync(ScriptedPeer.Honest("old"));
        await HearAsync(world, TestChain.Right, 250);
        await HearAsync(world, TestChain.Right, 350);
        await UntilStoredAsync(world, TestChain.Right.IdAt(350));
        await world.Chain.PostAnchor(new Anchor(TestChain.Right.IdAt(340), TrustRank.Configured));
        await World.UntilAsync(
            async () => (await world.Store.GetCanonicalAsync(310, Token))?.Rank == TrustRank.Configured, "It gives no rank.");

        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));
        await HearAsync(world, TestChain.Fork, 360);
        await UntilAsync(world, static r => r.Text.Contains("of rank configured stands there", StringComparison.Ordinal));

        await world.AssertHoldsAsync(250, 340, TrustRank.Configured);
    }

    /// <summary>The source names another block of a height, long after it was signed, and the sequencer goes on
    /// regardless.</summary>
    [Fact]
    public async Task Branch_that_the_source_contradicts_is_refused_and_stays_so()
    {
        await using World world = await World.StartAsync(Signed);
        ScriptedPeer old = ScriptedPeer.Honest("old");
        await world.AddAsync(old);
        await HearAsync(world, TestChain.Right, 250);
        await HearAsync(world, TestChain.Right, 400);
        await UntilStoredAsync(world, TestChain.Right.IdAt(400));
        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));
        L2BlockRef safe = RefOf(TestChain.Fork, 320);
        await Heads(world).SourceTold(new SourceNews(null, safe, null, null));
        await UntilStoredAsync(world, safe.Id);
        Assert.Null(await world.Store.GetAsync(321, TrustRank.Caller, Token));
        Assert.Equal(safe.Id, await world.Store.GetHeadAsync(TrustRank.Signed, Token));
        Assert.NotNull(await world.Store.GetAsync(TestChain.Right.HashAt(350), Token));   // stored all the same

        HeardBlocks next = new([new HeardBlock(RefOf(TestChain.Right, 401), false, false)], 1, "silo");
        Assert.True((await Heads(world).Heard(next)).OnlyLinked);
        Assert.Equal(safe.Id, (await Heads(world).GetReport()).Unsafe?.Id);

        // A service that starts now knows it too.
        world.ExpectFaults();
        await world.KillAsync();
        await world.StartSiloAsync();
        Assert.True((await Heads(world).Heard(next)).OnlyLinked);
        Assert.Equal(safe.Id, (await Heads(world).GetReport()).Unsafe?.Id);
        Assert.Null(await world.Store.GetAsync(350, TrustRank.Caller, Token));
    }

    [Fact]
    public async Task Branch_that_is_refused_while_the_store_is_away_is_hidden_once_it_is_back()
    {
        ShiftedTime time = new();
        await using World world = await World.StartAsync(Signed with { Time = time });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await HearAsync(world, TestChain.Right, 250);
        await HearAsync(world, TestChain.Right, 300);
        await UntilStoredAsync(world, TestChain.Right.IdAt(300));

        int tries = 0;
        world.Store.FailLower = () => ++tries > 0 ? new IOException("The store is away.") : null;
        await World.UntilAsync(() => SayAsync(() => tries > 0), "Nothing is refused.");
        time.Skip(TimeSpan.FromSeconds(30));
        int before = tries;
        await World.UntilAsync(() => Task.FromResult(tries > before + 1), "It is not tried again.");
        world.Store.FailLower = null;
        await World.UntilAsync(
            async () => (await world.Store.GetCanonicalAsync(290, Token))?.Rank == TrustRank.None, "Readers still get it.");

        async Task<bool> SayAsync(Func<bool> isOver)
        {
            foreach (string client in (string[])["reth", "Geth"])
                await Heads(world).ClientStands(new ClientStanding(client, client, null, null, TestChain.Right.IdAt(280), ""));
            time.Skip(TimeSpan.FromMilliseconds(100));
            return isOver();
        }
    }

    /// <summary>The sequencer has another key, and peers go on passing its blocks on.</summary>
    [Fact]
    public async Task Word_of_the_source_makes_blocks_final_once_signatures_have_ceased_for_hours()
    {
        ShiftedTime time = new();
        await using World world = await World.StartAsync(Signed with { Time = time });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await HearAsync(world, TestChain.Right, 250);
        await HearAsync(world, TestChain.Right, 300);
        await UntilStoredAsync(world, TestChain.Right.IdAt(300));
        await Heads(world).OfferSource(new SourceOffer("http://127.0.0.1:1", SourceKind.OpNode, []));
        await TellAsync(world, 400, 350, 330);
        HeadsReport report = await UntilAsync(world, static r => r.Safe?.Id == TestChain.Right.IdAt(350));
        Assert.Null(report.Finalized);

        time.Skip(TimeSpan.FromHours(4));
        await Heads(world).Heard(new HeardBlocks([], 1, "silo"));
        await TellAsync(world, 400, 350, 330);
        await UntilAsync(world, static r => r.Finalized?.Id == TestChain.Right.IdAt(330));
    }

    /// <summary>What ae2fa5ad wrote while source and sequencer disagreed and no peer had the blocks of the source: 17 open
    /// ranges, which overlap. Each line has the grain, its key, the name of the state, and its JSON.</summary>
    [Fact]
    public async Task Overlapping_ranges_of_a_former_version_end_and_the_chain_becomes_whole()
    {
        await using World world = await World.StartAsync(Signed);
        await world.AddAsync(ScriptedPeer.Honest("old"));
        await HearAsync(world, TestChain.Right, 250);
        await HearAsync(world, TestChain.Right, 400);
        await UntilStoredAsync(world, TestChain.Right.IdAt(400));
        world.ExpectFaults();
        await world.KillAsync();
        await world.StartSiloAsync(async _ =>
        {
            string file = RepositoryRoot.Combine("tests", "Vectors", "released", "ae2fa5ad", "open-ranges.txt");
            foreach (string line in File.ReadLines(file))
            {
                string[] parts = line.Split(' ', 4);
                StateKey key = new(parts[0], parts[1], parts[2]);
                StateRow? row = await world.State!.ReadAsync(key, Token);
                byte[] payload = StateSerializer.Encode(new StateBlob { Version = 1, Json = Encoding.UTF8.GetBytes(parts[3]) });
                Assert.True((await world.State.WriteAsync(key, row?.Version, payload, Token)).Done);
            }
        });
        await world.AddAsync(ScriptedPeer.Following("new", TestChain.Fork));

        await UntilStoredAsync(world, TestChain.Fork.IdAt(395));
        await World.UntilAsync(async () => !(await world.Chain.GetReport()).OpenRangeIds.Any(), "Former ranges stay open.");
        Island whole = Assert.Single(await world.Store.GetIslandsAsync(new BlockRange(250, 395), TrustRank.Signed, Token));
        Assert.Equal(TestChain.Fork.HashAt(395), whole.LastHash);
    }

    [Fact]
    public async Task Heads_of_the_trusted_source_are_anchors_of_which_only_the_latest_stay()
    {
        await using World world = await World.StartAsync(new WorldOptions { Following = new ChainFollowing() });
        Assert.Equal(FollowState.Off, (await Heads(world).GetReport()).State);
        Assert.Contains("vouches", (await Heads(world).GetReport()).Text, StringComparison.Ordinal);
        await Heads(world).OfferSource(new SourceOffer("http://127.0.0.1:1", SourceKind.OpNode, []));
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await TellAsync(world, 300, 200, 100);
        await UntilStoredAsync(world, TestChain.Right.IdAt(300));
        for (ulong n = 301; n <= 305; n++)
        {
            await TellAsync(world, n, n - 100, n - 200);
            await UntilStoredAsync(world, TestChain.Right.IdAt(n));
        }

        await UntilAsync(
            world, static r => (r.Unsafe?.Id.Number, r.Safe?.Id.Number, r.Finalized?.Id.Number) == (305UL, 205UL, 105UL));
        await World.UntilAsync(
            async () =>
            {
                Anchor[] anchors = (await world.Chain.GetReport()).Anchors;
                return anchors.Length <= 4 && anchors.Contains(new Anchor(TestChain.Right.IdAt(205), TrustRank.Safe));
            },
            "Former heads stay among the anchors.");
    }

    [Fact]
    public async Task Two_sources_that_disagree_are_named_together_and_a_third_decides()
    {
        await using World world = await World.StartAsync(new WorldOptions { Following = new ChainFollowing() });
        SourceOffer[] offers = [.. Enumerable.Range(1, 3).Select(
            static i => new SourceOffer($"http://127.0.0.1:{i}/", SourceKind.OpNode, []))];
        await Heads(world).OfferSource(offers[0] with { Others = offers[1..2] });
        await TellAsync(offers[0], TestChain.Right);
        await TellAsync(offers[1], TestChain.Fork);
        HeadsReport report = await Heads(world).GetReport();
        Assert.Contains("127.0.0.1:1 against 127.0.0.1:2", report.Dispute, StringComparison.Ordinal);
        Assert.Equal((null, null), (report.Safe, report.Finalized));

        await Heads(world).OfferSource(offers[0] with { Others = offers[1..] });
        await TellAsync(offers[2], TestChain.Right);
        report = await UntilAsync(world, static r => r.Safe?.Id == TestChain.Right.IdAt(320));
        Assert.Null(report.Dispute);
        Assert.Equal([null, "sourceElsewhere", null], report.Sources.Select(static s => s.Trouble));

        Task TellAsync(SourceOffer source, TestChain chain) => Heads(world).SourceTold(
            new SourceNews(RefOf(chain, 330), RefOf(chain, 320), RefOf(chain, 310), null, Source: source.Url));
    }

    [Fact]
    public async Task Range_without_anchor_and_end_goes_up_to_the_newest_trusted_block()
    {
        await using World world = await World.StartAsync(Signed);
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        RangePost post = new(50, RangePost.ToHead, null, TrustRank.Caller, null, 0);
        Assert.Contains("trusted", (await world.Chain.PostRange(post)).Refusal, StringComparison.Ordinal);
        await HearAsync(world, TestChain.Right, 400);
        RangePosted posted = await world.Chain.PostRange(post);
        Assert.Null(posted.Refusal);
        Assert.Equal(
            (RangeState.Complete, 400UL), (await world.EndAsync(posted.RangeId!) is var r ? (r.State, r.Last) : default));
        await world.AssertHoldsAsync(50, 400, TrustRank.Signed);

        // Below what is stored no anchor is needed either.
        posted = await world.Chain.PostRange(post with { First = 10, Last = 40 });
        Assert.Equal(RangeState.Complete, (await world.EndAsync(posted.RangeId!)).State);
        await world.AssertHoldsAsync(10, 400, TrustRank.Signed);
    }

    [Fact]
    public async Task Note_names_a_wrong_clock_and_a_source_that_does_not_answer()
    {
        await using World world = await World.StartAsync(Signed);
        await HearAsync(world, TestChain.Right, 100);
        await Heads(world).OfferSource(new SourceOffer("http://127.0.0.1:1", SourceKind.OpNode, []));
        string text = "";
        await World.UntilAsync(
            async () =>
            {
                // The silo asks the source too, and has its own words for the failure.
                await Heads(world).SourceTold(new SourceNews(null, null, null, null, "the connection fails"));
                await Heads(world).Heard(new HeardBlocks([], 1, "silo", ClockAhead: 20));
                return (text = (await Heads(world).GetReport()).Text).Contains("the connection fails", StringComparison.Ordinal);
            },
            () => text);
        Assert.Matches("^The clock of (silo silo|this machine) is about 20 s behind", text);   // the real silo may have spoken
        Assert.Contains("(setting source) has not answered yet: the connection fails", text, StringComparison.Ordinal);
        Assert.DoesNotContain("name peers", text, StringComparison.Ordinal);
    }

    /// <summary>Without a signer, peers cannot help, and the chain does not stand still.</summary>
    [Fact]
    public async Task Note_names_the_source_from_which_alone_new_blocks_come()
    {
        await using World world = await World.StartAsync(new WorldOptions { Following = new ChainFollowing() });
        await HearAsync(world, TestChain.Right, 100);
        await Heads(world).OfferSource(new SourceOffer("http://127.0.0.1:1", SourceKind.OpNode, []));
        await TellAsync(world, 100, 90, 80);
        await UntilStoredAsync(world, TestChain.Right.IdAt(100));

        // The silo asks the source as well, gets no answer, and says so at any moment.
        string text = "";
        await World.UntilAsync(
            async () =>
            {
                await TellAsync(world, 100, 90, 80);
                return !await SaysAsync("says nothing");
            },
            () => text);
        await World.UntilAsync(
            async () =>
            {
                await Heads(world).SourceTold(new SourceNews(null, null, null, null, "connection refused"));
                return await SaysAsync("that says nothing: 127.0.0.1:1: connection refused. Start it");
            },
            () => text);
        Assert.DoesNotContain("stand still", text, StringComparison.Ordinal);
        Assert.DoesNotContain("peer", text, StringComparison.Ordinal);

        async Task<bool> SaysAsync(string words) =>
            (text = (await Heads(world).GetReport()).Text).Contains(words, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Signer_read_from_L1_replaces_the_one_of_the_network_and_the_former_counts_on()
    {
        using SampleSequencer next = new(TestChain.Id, seed: 5);
        ChainFollowing following = new()
        {
            Signer = Sequencer.Address,
            IsNetworkSigner = true,
            L1 = new Uri("http://127.0.0.1:1"),
            SystemConfig = null,
        };
        await using World world = await World.StartAsync(new WorldOptions { Following = following });
        HeardBlocks nothing = new([], 0, "silo");
        Assert.Equal(new SignerSet(Sequencer.Address.ToString()), await Heads(world).Heard(nothing));
        await Heads(world).SignerRead(new SignerNews(next.Address.ToString()));
        Assert.Equal(new SignerSet(next.Address.ToString(), Sequencer.Address.ToString()), await Heads(world).Heard(nothing));
        Assert.Equal("L1", (await Heads(world).GetReport()).SignerFrom);
        await Heads(world).SignerRead(new SignerNews(null, "no answer"));
        Assert.Contains("no answer", (await Heads(world).GetReport()).Text, StringComparison.Ordinal);
    }

    /// <summary>A silo that stops waits for calls that are under way: one of 20 s would hold it up.</summary>
    [Fact]
    public async Task Wait_for_news_ends_when_the_silo_stops()
    {
        FakeTime time = new();
        await using World world = await World.StartAsync(Signed with { Time = time });
        Task waiting = Heads(world).Wait(long.MaxValue, TimeSpan.FromSeconds(20));
        await Heads(world).GetReport();   // the wait has begun
        world.Service<IHostApplicationLifetime>().StopApplication();
        int steps = 0;
        await World.UntilAsync(
            () =>
            {
                if (steps++ < 40) time.Advance(TimeSpan.FromMilliseconds(250));   // 10 s in all
                return Task.FromResult(waiting.IsCompleted);
            },
            "It waits on.");
    }

    private static IHeadGrain Heads(World world) => world.Grains.GetHeads(TestChain.Id);

    /// <summary>Gossip brings a signed block: it is stored, and its head grain is told.</summary>
    private static async Task HearAsync(World world, TestChain chain, ulong number)
    {
        BlockFacts facts = chain[number];
        StoredBlock block = new(
            number, facts.Hash, facts.ParentHash, facts.Timestamp, chain.WireAt(number), new byte[BlockSignature.Size]);
        AppendResult result = Assert.Single(await world.Store.AppendAsync([new AppendItem(block, TrustRank.Signed)], Token));
        L2BlockRef heard = new(facts.Id, facts.ParentHash, facts.Timestamp, null, 0);
        await Heads(world).Heard(new HeardBlocks([new HeardBlock(heard, true, result.Conflict is null)], 1, "silo"));
    }

    private static L2BlockRef RefOf(TestChain chain, ulong number) =>
        new(chain.IdAt(number), chain[number].ParentHash, chain[number].Timestamp, null, 0);

    private static Task TellAsync(World world, ulong tip, ulong safe, ulong finalized)
    {
        static L2BlockRef Ref(ulong n) =>
            new(TestChain.Right.IdAt(n), TestChain.Right[n].ParentHash, TestChain.Right[n].Timestamp, null, 0);
        return Heads(world).SourceTold(new SourceNews(Ref(tip), Ref(safe), Ref(finalized), null));
    }

    private static Task UntilStoredAsync(World world, BlockId head) => UntilAsync(world, r => r.Stored == head);

    private static async Task<HeadsReport> UntilAsync(World world, Func<HeadsReport, bool> isSo)
    {
        HeadsReport report = await Heads(world).GetReport();
        await World.UntilAsync(
            async () => isSo(report = await Heads(world).GetReport()),
            () => $"{report.State}, stored {report.Stored}, unsafe {report.Unsafe?.Id}, safe {report.Safe?.Id}, "
                + $"finalized {report.Finalized?.Id}, {report.Text}");
        return report;
    }
}
