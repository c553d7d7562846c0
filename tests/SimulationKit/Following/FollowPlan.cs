namespace OpSync.SimulationKit.Following;

/// <summary>One world in which several services follow a chain. Everything in it follows from its seed.</summary>
public sealed record FollowPlan
{
    public required int Seed { get; init; }

    /// <summary>Depth of each service, and with it how many there are.</summary>
    public required IReadOnlyList<FollowerPlan> Followers { get; init; }

    public required TimeSpan BlockTime { get; init; }

    /// <summary>Blocks that are there before anybody follows.</summary>
    public required int BlocksBefore { get; init; }

    /// <summary>Blocks until the network is whole and, a few blocks later, the sequencer falls silent.</summary>
    public required int Blocks { get; init; }

    /// <summary>Share of messages that are lost.</summary>
    public required double Loss { get; init; }

    /// <summary>Share of messages that come twice.</summary>
    public required double Doubled { get; init; }

    /// <summary>Share of messages that take up to half a minute.</summary>
    public required double Late { get; init; }

    /// <summary>Share of blocks before which the sequencer leaves some of its own.</summary>
    public required double Reorganised { get; init; }

    /// <summary>Blocks that it leaves at most.</summary>
    public required int ReorganisedMax { get; init; }

    /// <summary>True if a sequencer goes on with what it should have left: a message from another chain was invalid, and it has
    /// not heard yet.</summary>
    public required bool HasGhosts { get; init; }

    /// <summary>True if execution clients call blocks invalid: those that the sequencer leaves, and now and then a good
    /// one.</summary>
    public required bool HasInvalid { get; init; }

    /// <summary>True if trusted sources fail: they are silent, stop, begin anew, or are on a branch that nobody signs.</summary>
    public required bool HasWrongSources { get; init; }

    /// <summary>Share of commands that a service cannot carry out, since its store or another silo is away.</summary>
    public required double Outages { get; init; }

    /// <summary>Partitions, restarts and wrong clocks: one in so many block times.</summary>
    public required int DisturbedEvery { get; init; }

    /// <summary>The signer changes after so many blocks.</summary>
    public int? RotatedAfter { get; init; }

    /// <summary>The first block of an upgrade, which half of the clients do not know; null for none.</summary>
    public ulong? UpgradeAt { get; init; }

    /// <summary>True if strangers, and signers whose time is over, send blocks of their own.</summary>
    public required bool HasLiars { get; init; }

    /// <summary>True if others write to the store too: an earlier process, perhaps of a former version, imports, operators with
    /// anchors, and pruning.</summary>
    public required bool HasOthers { get; init; }

    public static FollowPlan FromSeed(int seed)
    {
        Random random = new(seed);
        bool isRough = random.Next(4) != 0;
        double Share(double max) => isRough && random.Next(3) != 0 ? max * random.NextDouble() : 0;
        int before = random.Next(1, 300), blocks = random.Next(100, 400);

        // At a minute each, the time of a former signer runs out within the world. Such a world costs as much as ten others.
        TimeSpan blockTime = TimeSpan.FromSeconds(random.Next(40) switch { 0 => 60, < 10 => 0.2, < 20 => 1, _ => 2 });

        // The new signer has to sign the last blocks: who was down at the change knows no other.
        int rotated = random.Next(blocks);
        bool isHeard = (blocks - rotated) * blockTime > GossipWorld.SignerDelay + TimeSpan.FromSeconds(10);
        return new FollowPlan
        {
            Seed = seed,
            Followers = [.. Enumerable.Range(0, random.Next(2, 6)).Select(_ => FollowerPlan.Next(random))],
            BlockTime = blockTime,
            BlocksBefore = before,
            Blocks = blocks,
            Loss = Share(0.3),
            Doubled = Share(0.2),
            Late = Share(0.2),
            Reorganised = Share(0.05),
            ReorganisedMax = random.Next(3) switch { 0 => 2, 1 => 20, _ => 400 },
            Outages = Share(0.1),
            DisturbedEvery = isRough ? random.Next(10, 100) : int.MaxValue,
            RotatedAfter = random.Next(2) == 0 && isHeard ? rotated : null,
            UpgradeAt = random.Next(2) == 0 ? (ulong)(before + 1 + random.Next(blocks)) : null,
            HasLiars = random.Next(2) == 0,
            HasGhosts = random.Next(3) == 0,
            HasInvalid = random.Next(3) == 0,
            HasWrongSources = random.Next(2) == 0,
            HasOthers = random.Next(2) == 0,
        };
    }
}

/// <summary>One service of a world.</summary>
/// <param name="Depth">Blocks to keep below the first head.</param>
/// <param name="SourceLag">Blocks that its trusted source is behind; null without one.</param>
/// <param name="SafeLag">Blocks from the source's newest block down to its safe one.</param>
/// <param name="Sources">Trusted sources that it has, if any.</param>
/// <param name="Clients">Execution clients that it feeds.</param>
public sealed record FollowerPlan(ulong Depth, int? SourceLag, int SafeLag, int Sources, int Clients)
{
    public static FollowerPlan Next(Random random) => new(
        random.Next(4) switch { 0 => ulong.MaxValue, 1 => (ulong)random.Next(1, 200), _ => 0 },
        random.Next(2) == 0 ? null : random.Next(3) == 0 ? random.Next(200) : random.Next(5),
        random.Next(2) == 0 ? random.Next(10) : random.Next(200),
        random.Next(1, 4),
        random.Next(5) == 0 ? random.Next(1, 5) : 0);
}
