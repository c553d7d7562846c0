using OpSync.Sync.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>Generates a simulation plan from a seed.</summary>
/// <remarks>
/// Every third plan is fault-free: nothing fails locally and honest peers stay connected, so its duration can be checked. In the
/// others, messages are lost, processes die, disks fill up, ranges pause and honest peers disconnect too.
/// </remarks>
internal static class Plans
{
    private static readonly TrustRank[] Ranks = [TrustRank.Signed, TrustRank.Configured, TrustRank.Safe, TrustRank.Finalized];

    private static readonly DisturbanceKind[] Losses =
        [DisturbanceKind.LoseRange, DisturbanceKind.LoseChain, DisturbanceKind.LosePeers, DisturbanceKind.LoseQuarantine];

    public static bool IsFaultFree(int seed) => seed % 3 == 0;

    public static WorldPlan FromSeed(int seed)
    {
        Random random = new(seed);
        bool calm = IsFaultFree(seed);
        List<SimChain> chains = [];
        for (int i = random.Next(4) == 0 ? 2 : 1; i > 0; i--)
            chains.Add(new SimChain((ulong)(10 * i), Sizes(random), (ulong)random.Next(3) * 550));

        List<RangePlan> ranges = [];
        for (int i = random.Next(3) == 0 ? random.Next(2, 4) : 1; i > 0; i--) ranges.Add(Range(random, ranges, chains, calm));

        List<PeerPlan> peers = Peers(random, chains, calm, newerForks: seed % 5 == 0);
        if (seed % 4 == 1) peers[0] = peers[0] with { HeadersMax = 64 };
        List<InjectedFault> disturbances = calm ? [] : Disturbances(random, ranges);

        // Finalized blocks are never reorged.
        if (seed % 3 == 1 && !ranges.Exists(static r => r.Rank == TrustRank.Finalized))
        {
            disturbances.Add(new InjectedFault(TimeSpan.FromSeconds(seed % 100 / 10.0), DisturbanceKind.Replace));
            chains = [.. chains.Select(c => c.LeavingFrom(1_000 + ((ulong)seed % 350)))];
        }

        return new WorldPlan
        {
            Seed = seed,
            Chains = chains,
            Peers = peers,
            Ranges = ranges,
            Disturbances = disturbances,
            RangeOptions = new RangeSyncOptions
            {
                WindowBlocksMax = random.Next(3) == 0 ? 64 : 4_096,
                WindowBytesMax = random.Next(3) == 0 ? 8L << 20 : 64L << 20,
            },
            Budget = random.Next(3) == 0 ? 32L << 20 : 128L << 20,
            Loss = calm || random.Next(3) == 0 ? 0 : random.NextDouble() * 0.03,
            Resets = calm ? 0 : random.NextDouble() * 0.03,
            CommitTime = TimeSpan.FromMilliseconds(random.Next(1, 40)),
        };
    }

    private static Func<ulong, int> Sizes(Random random)
    {
        int salt = random.Next(1, 1_000);
        return random.Next(4) switch
        {
            0 => _ => 2_000,
            1 => number => 5_000 + (int)(number * (ulong)salt % 60_000),

            // The size changes by a factor of 100 every 40 heights.
            2 => number => number / 40 % 2 == 0 ? 6_000 : 600_000,
            _ => number => number % 17 == 0 ? 1_500_000 : 20_000,
        };
    }

    private static RangePlan Range(Random random, List<RangePlan> before, List<SimChain> chains, bool calm)
    {
        ulong first = 1_000 + (ulong)random.Next(150);
        ulong last = first + (ulong)random.Next(50, 250);
        return new RangePlan
        {
            Id = $"r{before.Count}",
            Chain = chains[random.Next(chains.Count)].Id,
            First = first,
            Last = last,
            AnchorAt = random.Next(3) == 0 ? last + (ulong)random.Next(1, 20) : null,
            Rank = random.Next(8) == 0 && !calm ? TrustRank.Caller : Ranks[random.Next(Ranks.Length)],
            Priority = random.Next(3),
            PostAt = calm ? TimeSpan.Zero : TimeSpan.FromSeconds(random.NextDouble() * 3),
        };
    }

    private static List<PeerPlan> Peers(Random random, List<SimChain> chains, bool calm, bool newerForks)
    {
        List<PeerPlan> peers = [];
        bool split = random.Next(4) == 0;
        int honest = split ? 2 * random.Next(1, 3) : random.Next(1, 5);
        for (int i = 0; i < honest; i++)
        {
            ulong half = (ulong)i % 2;
            PeerPlan peer = RandomPeer(random, $"honest{i}") with
            {
                BytesPerSecond = random.Next(5) == 0 ? 1e6 : 20e6,
                Background = random.Next(3) == 0 ? random.Next(1, 12) : 0,
                Lacks = number => split && number % 2 != half,
                SlowShare = random.Next(5) == 0 ? 0.1 : 0,
            };
            peers.Add(calm || random.Next(3) > 0 ? peer : peer with { Up = TimeSpan.FromSeconds(random.Next(5, 40)) });
        }

        for (int i = random.Next(0, 8); i > 0; i--)
        {
            PeerBehavior manner = (PeerBehavior)random.Next(1, (int)PeerBehavior.HalfFork + 1);
            if (manner == PeerBehavior.WrongNumber && newerForks) manner = PeerBehavior.NewerFork;
            PeerPlan peer = RandomPeer(random, $"{manner}{i}") with
            {
                Manner = manner,
                Fork = (ulong)random.Next(1, 4),
                Limits = random.Next(2) == 0 ? ServerLimits.None : ServerLimits.OpNode,
                Configured = random.Next(6) == 0,
                SpeaksProtocol = random.Next(10) > 0,
            };
            peers.Add(random.Next(4) > 0
                ? peer
                : peer with { Up = TimeSpan.FromSeconds(random.Next(1, 10)), Down = TimeSpan.FromSeconds(random.Next(1, 4)) });
        }

        return peers;
    }

    private static PeerPlan RandomPeer(Random random, string name) => new()
    {
        Name = name,
        Latency = TimeSpan.FromMilliseconds(random.Next(5, random.Next(4) == 0 ? 400 : 80)),
        Jitter = random.NextDouble(),
        Limits = random.Next(5) == 0 ? ServerLimits.OpSync : ServerLimits.OpNode,
    };

    private static List<InjectedFault> Disturbances(Random random, List<RangePlan> ranges)
    {
        List<InjectedFault> list = [];
        for (int i = random.Next(4); i > 0; i--)
        {
            TimeSpan at = TimeSpan.FromSeconds(random.NextDouble() * 30);
            string range = ranges[random.Next(ranges.Count)].Id;
            switch (random.Next(6))
            {
                case 0 or 1:
                    list.Add(new InjectedFault(at, DisturbanceKind.Restart));
                    break;
                case 2 or 3:
                    list.Add(new InjectedFault(at, Losses[random.Next(Losses.Length)]));
                    break;
                case 4:
                    list.Add(new InjectedFault(at, DisturbanceKind.StoreFails));
                    list.Add(new InjectedFault(at + TimeSpan.FromSeconds(random.Next(1, 10)), DisturbanceKind.StoreWorks));
                    break;
                default:
                    list.Add(new InjectedFault(at, DisturbanceKind.Pause, range));
                    list.Add(new InjectedFault(at + TimeSpan.FromSeconds(random.Next(1, 20)), DisturbanceKind.Resume, range));
                    break;
            }
        }

        return list;
    }
}
