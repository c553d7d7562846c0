namespace OpSync.SimulationKit.Following;

/// <summary>Parameters of a simulation in which several services follow a chain, all derived from the seed.</summary>
internal sealed record FollowPlan
{
    public required int Seed { get; init; }

    /// <summary>The settings of each service.</summary>
    public required IReadOnlyList<FollowerPlan> Followers { get; init; }

    public required TimeSpan BlockTime { get; init; }

    /// <summary>Number of blocks that exist before the services start.</summary>
    public required int BlocksBefore { get; init; }

    /// <summary>Number of blocks until faults stop. The sequencer stops a few blocks later.</summary>
    public required int Blocks { get; init; }

    /// <summary>Share of messages that are lost.</summary>
    public required double Loss { get; init; }

    /// <summary>Share of messages that are duplicated.</summary>
    public required double Doubled { get; init; }

    /// <summary>Share of messages that take up to half a minute.</summary>
    public required double Late { get; init; }

    /// <summary>Probability of a sequencer reorg before each block.</summary>
    public required double Reorganised { get; init; }

    /// <summary>Maximum reorg depth.</summary>
    public required int ReorganisedMax { get; init; }

    /// <summary>
    /// True if a sequencer keeps extending a branch that interop has replaced, because it has not yet learned that a cross-chain
    /// message was invalid.
    /// </summary>
    public required bool HasGhosts { get; init; }

    /// <summary>
    /// True if execution clients return INVALID for the blocks that the sequencer reorgs out, and occasionally for a valid one.
    /// </summary>
    public required bool HasInvalid { get; init; }

    /// <summary>True if trusted sources fail: they stop responding, stall, restart, or follow an unsigned branch.</summary>
    public required bool HasWrongSources { get; init; }

    /// <summary>Share of operations that fail because the store or another silo is unavailable.</summary>
    public required double Outages { get; init; }

    /// <summary>Mean number of blocks between partitions, restarts and clock skews.</summary>
    public required int DisturbedEvery { get; init; }

    /// <summary>Number of blocks after which the signer changes.</summary>
    public int? RotatedAfter { get; init; }

    /// <summary>First block of a hardfork that half of the clients do not support; null for none.</summary>
    public ulong? UpgradeAt { get; init; }

    /// <summary>True if unknown and expired signers send forged blocks.</summary>
    public required bool HasLiars { get; init; }

    /// <summary>
    /// True if the store has other writers: an earlier process (possibly an older version), imports, operator anchors and
    /// pruning.
    /// </summary>
    public required bool HasOthers { get; init; }

    public static FollowPlan FromSeed(int seed)
    {
        Random random = new(seed);
        bool isRough = random.Next(4) != 0;
        double Share(double max) => isRough && random.Next(3) != 0 ? max * random.NextDouble() : 0;
        int before = random.Next(1, 300), blocks = random.Next(100, 400);

        // With 60 s blocks, the previous signer's grace period expires during the run. Such a run costs as much as 10 others.
        TimeSpan blockTime = TimeSpan.FromSeconds(random.Next(40) switch { 0 => 60, < 10 => 0.2, < 20 => 1, _ => 2 });

        // The new signer must sign the last blocks, because a service that was down during the change knows no other signer.
        int rotated = random.Next(blocks);
        bool isSignerLearned = (blocks - rotated) * blockTime > GossipWorld.SignerDelay + TimeSpan.FromSeconds(10);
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
            RotatedAfter = random.Next(2) == 0 && isSignerLearned ? rotated : null,
            UpgradeAt = random.Next(2) == 0 ? (ulong)(before + 1 + random.Next(blocks)) : null,
            HasLiars = random.Next(2) == 0,
            HasGhosts = random.Next(3) == 0,
            HasInvalid = random.Next(3) == 0,
            HasWrongSources = random.Next(2) == 0,
            HasOthers = random.Next(2) == 0,
        };
    }
}

/// <summary>One service in a simulation.</summary>
/// <param name="Depth">Blocks to keep below the first head.</param>
/// <param name="SourceLag">Lag of its trusted source in blocks; null without one.</param>
/// <param name="SafeLag">Distance from the source's latest block to its safe block.</param>
/// <param name="Sources">Number of trusted sources, if it has any.</param>
/// <param name="Clients">Number of execution clients that it drives.</param>
internal sealed record FollowerPlan(ulong Depth, int? SourceLag, int SafeLag, int Sources, int Clients)
{
    public static FollowerPlan Next(Random random) => new(
        random.Next(4) switch { 0 => ulong.MaxValue, 1 => (ulong)random.Next(1, 200), _ => 0 },
        random.Next(2) == 0 ? null : random.Next(3) == 0 ? random.Next(200) : random.Next(5),
        random.Next(2) == 0 ? random.Next(10) : random.Next(200),
        random.Next(1, 4),
        random.Next(5) == 0 ? random.Next(1, 5) : 0);
}
