using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Modules.Heads.SourceReports;
using OpSync.SimulationKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Tests.Ranges;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.SourceReports;

/// <summary>Tests the quorum of trusted sources when some of them fail.</summary>
public sealed class SourceQuorumTests
{
    /// <summary>First height at which the other branch differs.</summary>
    private const ulong SplitAt = 1_000;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(4);

    private static readonly ChainSpec Chain = new(
        1, new BlockId(0, TestChain.Hash(0)), 0, default, ForkSchedule.FromGenesis(Fork.Lagoon), new BlockTime(0, 1_000));

    private static readonly Instant Start = (Instant)DateTimeOffset.UnixEpoch;

    [Long]
    [Fact]
    public void Majority_of_sources_wins_regardless_of_how_the_others_fail()
    {
        Assert.Empty(SeedRun.Play(usual: 50, static seed =>
        {
            Random random = new(seed);
            int count = random.Next(3, 8), bad = random.Next((count + 1) / 2);
            int names = random.Next(1, 4);   // aliases per faulty source
            QuorumWorld world = new(random, count + (bad * (names - 1)), i => i < bad * names ? i / names : i);
            for (int i = 0; i < bad * names; i++)
                world.Sources[i].Manner = i % names == 0 ? (Manner)random.Next(1, 7) : world.Sources[i - 1].Manner;
            Assert.True(world.Run(rounds: 100) <= 40, $"seed {seed}: safe is late");
            L2BlockRef? dead = world.Reported.Cast<L2BlockRef?>().FirstOrDefault(
                static b => b!.Value.Id != Block(b.Value.Id.Number, isOther: false).Id);
            string manners = string.Join(' ', world.Sources.Select(static s => s.Manner));
            Assert.True(dead is null, $"seed {seed}: misled by {manners} to {dead}");
            return null;
        }));
    }

    [Fact]
    public void Two_conflicting_sources_hold_safe_and_finalized_below_the_fork_point_and_are_reported()
    {
        QuorumWorld world = new(new Random(1), 2);
        Assert.True(world.Run(rounds: 20) <= 40);
        world.Sources[1].Manner = Manner.Elsewhere;
        world.Run(rounds: 100);
        Assert.Equal(["0", "1"], world.Votes.Split!.Sides.SelectMany(static s => s).Order());
        Assert.All(world.Reported, static b => Assert.True(b.Id.Number < SplitAt));

        // Once fixed, the source causes no further lag.
        world.Sources[1].Manner = Manner.Good;
        Assert.True(world.Run(rounds: 10) <= 40);
        Assert.Null(world.Votes.Split);
    }

    [Fact]
    public void Sequencer_breaks_a_tie_between_two_sources()
    {
        QuorumWorld world = new(new Random(1), 3) { IsSigned = true };
        world.Sources[0].Manner = Manner.Silent;
        world.Sources[1].Manner = Manner.Elsewhere;
        Assert.True(world.Run(rounds: 200) <= 40);
        Assert.True(world.Safe > SplitAt);
        Assert.Equal(
            [SourceHealth.Unresponsive, SourceHealth.Diverged, SourceHealth.Healthy],
            Enumerable.Range(0, 3).Select(i => world.Votes.HealthOf($"{i}", world.Now)));
        Assert.All(world.Reported, static b => Assert.Equal(Block(b.Id.Number, isOther: false).Id, b.Id));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Two_aliases_of_a_diverged_source_do_not_outvote_another_source(bool isSigned)
    {
        QuorumWorld world = new(new Random(1), 3, static i => i / 2) { IsSigned = isSigned };
        Assert.True(world.Run(rounds: 20) <= 40);
        world.Sources[0].Manner = world.Sources[1].Manner = Manner.Elsewhere;
        ulong late = world.Run(rounds: 200);
        Assert.All(world.Reported, static b => Assert.Equal(Block(b.Id.Number, isOther: false).Id, b.Id));
        Assert.Equal(SourceHealth.Healthy, world.Votes.HealthOf("2", world.Now));
        if (isSigned) Assert.True(late <= 40);
        else Assert.Equal(["0 1", "2"], world.Votes.Split!.Sides.Select(static s => string.Join(' ', s.Order())).Order());
    }

    [Fact]
    public void Source_with_one_unresponsive_alias_still_votes_through_its_other_alias()
    {
        QuorumWorld world = new(new Random(1), 3, static i => i / 2) { IsSigned = true };
        world.Sources[0].Manner = Manner.Silent;
        world.Sources[2].Manner = Manner.Elsewhere;
        Assert.True(world.Run(rounds: 200) <= 40);
        Assert.Equal(SourceHealth.Diverged, world.Votes.HealthOf("2", world.Now));
    }

    [Theory]
    [InlineData(Manner.Silent, SourceHealth.Unresponsive)]
    [InlineData(Manner.Stopped, SourceHealth.Stopped)]
    [InlineData(Manner.WithoutL1, SourceHealth.Stopped)]
    [InlineData(Manner.Late, SourceHealth.Lagging)]
    internal void Unresponsive_stalled_or_lagging_source_is_reported_and_does_not_hold_back_the_safe_head(
        Manner manner, SourceHealth standing)
    {
        QuorumWorld world = new(new Random(1), 2);
        world.Run(rounds: 10);
        world.Sources[0].Manner = manner;
        Assert.True(world.Run(rounds: 100) <= 40);
        Assert.Equal(standing, world.Votes.HealthOf("0", world.Now));
        Assert.Equal(SourceHealth.Healthy, world.Votes.HealthOf("1", world.Now));
    }

    [Fact]
    public void Quorum_keeps_the_higher_heads_when_a_source_reports_lower_ones_on_the_next_poll()
    {
        QuorumWorld world = new(new Random(1), 1);
        L2BlockRef old = Block(10, false), final = Block(1_999, false), now = Block(2_000, false);
        world.Votes.OnResponse("0", new SourceHeads(now, now, final), Start);
        world.Votes.OnResponse("0", new SourceHeads(now, old, old), Start + Period);
        SourceHeads agreed = world.Vote();
        Assert.Equal((now, now, final), (agreed.Unsafe, agreed.Safe, agreed.Finalized));
    }

    [Fact]
    public void Vote_with_one_source_a_batch_behind_selects_the_lower_safe_head()
    {
        QuorumWorld world = new(new Random(1), 2);
        world.Votes.OnResponse("0", new SourceHeads(Block(600, false), Block(500, false), null), Start);
        world.Votes.OnResponse("1", new SourceHeads(Block(600, false), Block(380, false), null), Start);
        Assert.Equal(Block(380, false), world.Vote().Safe);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Safe_and_finalized_of_a_source_past_a_mismatched_hardfork_count_only_on_a_signed_branch(bool isSigned)
    {
        QuorumWorld world = new(new Random(1), 1) { IsSigned = isSigned };
        SourceHeads heads = new(Block(600, false), Block(500, false), Block(450, false)) { TrustedBefore = 500 };
        world.Votes.OnResponse("0", heads, Start);
        SourceHeads agreed = world.Vote();
        Assert.Equal((heads.Unsafe, isSigned, isSigned), (agreed.Unsafe, agreed.Safe is not null, agreed.Finalized is not null));
    }

    private static L2BlockRef Block(ulong number, bool isOther)
    {
        Hash32 HashAt(ulong n) => TestChain.Hash(n, isOther && n >= SplitAt ? 1UL : 0);
        return new L2BlockRef(new BlockId(number, HashAt(number)), HashAt(number - 1), number, null, 0);
    }

    internal enum Manner
    {
        Good,
        Silent,
        Stopped,
        Late,
        Elsewhere,

        /// <summary>Restarts and reports very old blocks.</summary>
        Restarting,

        /// <summary>Has lost its L1 endpoint: new blocks arrive from its peers, but none becomes safe.</summary>
        WithoutL1,
    }

    internal sealed class Source
    {
        public ulong Safe { get; set; } = 400;

        public Manner Manner { get; set; }
    }

    /// <summary>Sources that derive a chain with slightly different lags, and the silo that polls them.</summary>
    private sealed class QuorumWorld
    {
        private readonly Random _random;
        private readonly AncestryIndex _ancestry = new();

        /// <param name="voiceOf">Maps each source to the vote it shares; null if each has its own.</param>
        public QuorumWorld(Random random, int count, Func<int, int>? voiceOf = null)
        {
            _random = random;
            for (ulong n = 1; n < 3_000; n++)
            {
                _ancestry.Add(new KnownBlock(Block(n, isOther: false)));
                if (n >= SplitAt) _ancestry.Add(new KnownBlock(Block(n, isOther: true)));
            }

            Sources = [.. Enumerable.Range(0, count).Select(static _ => new Source())];
            Votes.SetSources(
                [.. Enumerable.Range(0, count).Select(static i => $"{i}")],
                voiceOf is null ? null : name => $"{voiceOf(int.Parse(name, CultureInfo.InvariantCulture))}");
        }

        public SourceQuorum Votes { get; } = new(Chain, Start);

        public IReadOnlyList<Source> Sources { get; }

        public Instant Now { get; private set; } = Start;

        public ulong Safe { get; private set; } = 500;

        public bool IsSigned { get; init; }

        /// <summary>Every block reported as safe or finalized.</summary>
        public List<L2BlockRef> Reported { get; } = [];

        /// <summary>Polls all sources for a number of rounds.</summary>
        /// <returns>The lag of the agreed safe head, in blocks.</returns>
        public ulong Run(int rounds)
        {
            ulong safe = 0;
            for (; rounds > 0; rounds--)
            {
                Now += Period;
                Safe += (ulong)_random.Next(0, 20);
                foreach ((int i, Source source) in Sources.Index()) Votes.OnResponse($"{i}", HeadsOf(source), Now);
                SourceHeads agreed = Vote();
                Reported.AddRange(((L2BlockRef?[])[agreed.Safe, agreed.Finalized]).OfType<L2BlockRef>());
                safe = agreed.Safe?.Id.Number ?? safe;
            }

            return Safe - safe;
        }

        public SourceHeads Vote()
        {
            L2BlockRef tip = Block(Safe + 100, isOther: false);
            ForkChoiceStore inputs = IsSigned ? new ForkChoiceStore().WithSignedBlock(tip, Now) : new();
            FollowOptions options = new() { Finality = FinalityMode.Source };
            ForkChoiceResult choice = ForkChoiceResult.Compute(
                new ForkChoiceContext(inputs, Votes.GetBallots(Now), _ancestry, Chain, options, Now) { CanonicalHead = tip.Id });
            Votes.Apply(choice, Now);
            return new SourceHeads(Find(choice.Head), Find(choice.Safe), Find(choice.Finalized));

            L2BlockRef? Find(BlockId? block) => block is { } id ? _ancestry.Find(id)?.Block : null;
        }

        private SourceHeads? HeadsOf(Source source)
        {
            if (source.Manner == Manner.Silent) return null;
            if (source.Manner == Manner.Restarting && _random.Next(3) == 0) return null;
            bool isOld = source.Manner == Manner.Restarting && _random.Next(2) == 0;
            ulong late = source.Manner == Manner.Late ? 800UL : (ulong)_random.Next(5);
            bool isStill = source.Manner is Manner.Stopped or Manner.WithoutL1;
            if (!isStill) source.Safe = Safe - Math.Min(Safe - 10, late);
            ulong safe = isOld ? 2 : source.Safe, tip = (source.Manner == Manner.WithoutL1 ? Safe : safe) + 100;
            L2BlockRef At(ulong n) => Block(n, source.Manner == Manner.Elsewhere);
            return new SourceHeads(
                At(tip), At(safe), At(isOld ? 2 : safe - Math.Min(safe - 1, 200)),
                isStill ? 7 : (ulong)(Now - Start).TotalSeconds);
        }
    }
}
