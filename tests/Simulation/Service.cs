using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.SimulationKit;

namespace OpSync.Simulation;

/// <summary>Helpers for tests that call the grains of a simulation directly.</summary>
internal static class Service
{
    /// <summary>Highest block that all branches of <see cref="Chain"/> share.</summary>
    public const ulong Common = 299;

    /// <summary>The branch of a <see cref="Forked"/> peer, and a branch that no peer has.</summary>
    public const ulong Other = 1, Nobodys = 2;

    public const int BlockSize = 2_000;

    /// <summary>Timeout for an expected event, in virtual time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    public static SimChain Chain { get; } = new(Scenario.ChainId, static _ => BlockSize, Common);

    /// <summary>A plan with no peers, no ranges and no effective rate limits.</summary>
    public static WorldPlan Plan => new WorldPlan { Seed = 1, Chains = [Chain] }.Unhurried();

    public static GrainWorld Start(params PeerPlan[] peers) => new(Plan with { Peers = peers });

    public static PeerPlan Honest(string name = "honest") => Scenario.Open(name);

    /// <summary>A peer that follows another branch.</summary>
    public static PeerPlan Forked(string name = "forked") =>
        Scenario.Open(name) with { Manner = PeerBehavior.Fork, Fork = Other };

    public static BlockId Id(ulong number, ulong fork = 0) => Chain.IdAt(number, fork);

    /// <summary>A range that is anchored at its last block.</summary>
    public static RangePost NewRangePost(ulong first, ulong last, TrustRank rank = TrustRank.Configured, ulong fork = 0) =>
        new(first, last, Id(last, fork), rank, null, 0);

    extension(GrainWorld world)
    {
        public IGrainFactory Grains => world.Silo.SureGrains;

        public IChainGrain ChainGrain => world.Grains.GetChain(Scenario.ChainId);

        public ChainReport ChainReport => world.Wait(world.ChainGrain.GetReport());

        public DateTimeOffset Now => world.Time.GetUtcNow();

        public SimStore Store() => world.StoreOf(Scenario.ChainId);

        public PeerReport Peer(string name) => world.Wait(world.Grains.GetPeer(name).GetReport());

        /// <param name="id">A range ID from the plan, or one assigned by the chain grain.</param>
        public RangeReport Range(string id = "r0") => world.Plan.Ranges.Any(r => r.Id == id)
            ? world.Poster.Ask(id) : world.Wait(world.Grains.GetRange(Scenario.ChainId, id).GetReport());

        public RangePostResult Offer(RangePost post) => world.Wait(world.ChainGrain.PostRange(post));

        /// <summary>Posts a range and asserts that it is accepted.</summary>
        public string Post(RangePost post)
        {
            RangePostResult posted = world.Offer(post);
            Assert.Null(posted.Refusal);
            return posted.RangeId!;
        }

        public AnchorPostResult Anchor(ulong number, TrustRank rank, ulong fork = 0) =>
            world.Wait(world.ChainGrain.PostAnchor(new Anchor(Id(number, fork), rank)));

        /// <summary>Advances time until the result is as expected, and returns that result.</summary>
        public T Until<T>(Func<T> ask, Func<T, bool> isSo)
        {
            TimeSpan begun = world.Elapsed;
            for (T answer = ask(); ; answer = ask())
            {
                if (isSo(answer)) return answer;
                Assert.True(world.Elapsed - begun < Patience, $"{answer}\n{world.Trace}");
                world.RunOn(TimeSpan.FromMilliseconds(10) + ((world.Elapsed - begun) / 20));
            }
        }

        public void Until(Func<bool> isSo) => world.Until(isSo, static so => so);

        public RangeReport Until(string range, Func<RangeReport, bool> isSo) => world.Until(() => world.Range(range), isSo);

        public RangeReport End(string range) => world.Until(range, static r => r.State >= RangeState.Complete);

        public void Completes(params string[] ranges) =>
            Assert.All(ranges, range => Assert.Equal(RangeState.Complete, world.End(range).State));

        public void Pass(double seconds) => world.RunOn(TimeSpan.FromSeconds(seconds));

        /// <summary>Kills the process and starts it again.</summary>
        public void Restart() => world.Disturb(DisturbanceKind.Restart);

        /// <summary>Deactivates a grain.</summary>
        public void Deactivate(IAddressable grain)
        {
            world.Silo.Deactivate(id => id == SimSilo.IdOf(grain));
            world.Until(() => !world.IsActive(grain));
        }

        public bool IsActive(IAddressable grain) => world.Silo.Peek(SimSilo.IdOf(grain)) is not null;

        /// <summary>Asserts that these blocks are canonical with at least this rank.</summary>
        public void Holds(ulong first, ulong last, TrustRank rank = TrustRank.Configured, ulong fork = 0)
        {
            for (ulong number = first; number <= last; number++)
            {
                Assert.Equal(world.Plan.Chains[0].Hash(number, fork), world.Store().At(number)?.Hash);
                Assert.InRange(world.Store().At(number)!.Value.Rank, rank, TrustRank.Finalized);
            }
        }

        /// <summary>Total by-number block requests so far, across all peers.</summary>
        public int Requests => world.Records.Sum(static r => r.Requests);
    }
}
