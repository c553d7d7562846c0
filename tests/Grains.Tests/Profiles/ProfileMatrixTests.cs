using OpSync.Contracts.Monitoring;
using OpSync.SimulationKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Profiles;

/// <summary>Fork choice, retention and the health rules with the timing of production chains.</summary>
public sealed class ProfileMatrixTests
{
    private const int Cycles = 3;

    private static readonly bool[] Both = [false, true];

    /// <summary>Profile, source, gossip and restarts: one row per profile, or all combinations with OPSYNC_LONG=1.</summary>
    public static TheoryData<string, ProfileSource, bool, bool> Setups => Rounds.AreMany ? CombineAll() : new()
    {
        { ChainProfile.OpMainnet.Name, ProfileSource.Supernode, true, true },
        { ChainProfile.Base.Name, ProfileSource.OpNode, true, false },
        { ChainProfile.Small.Name, ProfileSource.OpNode, true, true },
        { ChainProfile.SmallFast.Name, ProfileSource.Execution, true, false },
        { ChainProfile.Quiet.Name, ProfileSource.LightOpNode, true, true },
        { ChainProfile.Celo.Name, ProfileSource.OpNode, false, true },
        { ChainProfile.AltDa.Name, ProfileSource.OpNode, true, true },
        { ChainProfile.L3.Name, ProfileSource.ExecutionWithL1, false, true },
    };

    [Full(Part.Program)]
    [Theory]
    [MemberData(nameof(Setups))]
    public async Task Chain_is_healthy_and_finalizes_on_time_until_its_batcher_stops(
        string name, ProfileSource source, bool hasGossip, bool restarts)
    {
        ChainProfile profile = ChainProfile.Named(name);
        TimeSpan lagMax = FinalityBound(profile, source, hasGossip);
        TimeSpan cycle = profile.BatchInterval + profile.L1FinalityDelay + ProfileChain.Epoch;
        TimeSpan delay = (profile.L1BlockTime * profile.ChallengeWindow) + lagMax;
        using ProfileWorld world = new(profile, source, hasGossip);

        // Each restart is in a different phase of the cycle.
        if (restarts) world.RestartInterval = 0.7 * (cycle + delay);
        ulong firstTip = world.Chain.TipAt(world.Now);
        while (world.Elapsed < (Cycles * cycle) + delay)
        {
            await world.StepAsync();
            AssertHealthy(world);
            Require(world, world.FinalityLag <= lagMax, "Finality is late");
        }

        Require(world, world.Heads.Finalized?.Id.Number > firstTip, "No new block was finalized");
        await AssertStoppedBatcherIsReportedAsync(world);
        Require(world, world.Stored?.First > firstTip || world.Stored?.Count <= 6_000, "Finalized blocks were not pruned");
        Assert.Equal(0, world.Refetched);
    }

    [Fact]
    public async Task New_installation_that_waits_for_its_first_batch_is_healthy_with_a_notice()
    {
        using ProfileWorld world = new(ChainProfile.Small, ProfileSource.OpNode, hasGossip: true);
        while (world.Elapsed < TimeSpan.FromMinutes(5)) await world.StepAsync();

        Assert.Equal(("Healthy.", null), (world.Health.Text, world.Heads.Finalized));
        Assert.Matches("another batch, which is normal after a start.*--safedb.path", world.Heads.FinalityNotice);
        Assert.False(Assert.Single(world.Heads.Sources).HasProof);

        while (world.Elapsed < TimeSpan.FromMinutes(13)) await world.StepAsync();
        Assert.Matches("has not shown that its finalized block came from L1.*--safedb.path", world.Heads.FinalityNotice);
        Assert.DoesNotContain("normal", world.Heads.FinalityNotice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ProfileSource.OpNode)]
    [InlineData(ProfileSource.LightOpNode)]
    public async Task Source_that_cannot_fetch_a_blob_is_named_within_5_minutes_and_until_it_is_repaired(ProfileSource kind)
    {
        using ProfileWorld world = new(ChainProfile.Small, kind, hasGossip: true);
        while (world.Elapsed < TimeSpan.FromMinutes(1)) await world.StepAsync();
        world.Source.BlobsEndAt = world.Now;
        while (world.Health.Count == 0 && world.Elapsed < TimeSpan.FromMinutes(10)) await world.StepAsync();

        // The simulated monitor evaluates only every 28 s.
        Assert.InRange(world.Now - world.Source.BlobsEndAt.Value, TimeSpan.FromMinutes(4), TimeSpan.FromSeconds(300 + 28));
        Incident incident = Assert.Single(world.Health.Troubles);
        Assert.Equal(("sourceStopped", Severity.Warning), (incident.Code, incident.Level));
        Assert.Contains("L1 and beacon endpoints", incident.Text, StringComparison.Ordinal);
        Assert.StartsWith(
            "Finality waits because the trusted source has stopped deriving",
            world.Heads.FinalityWait ?? world.Heads.FinalityNotice, StringComparison.Ordinal);

        world.RestartInterval = TimeSpan.FromMinutes(5);
        while (world.Elapsed < TimeSpan.FromMinutes(9)) await world.StepAsync();
        Assert.Equal(incident.Id, Assert.Single(world.Health.Troubles).Id);

        world.Source.BlobsEndAt = null;
        await world.StepAsync();
        Assert.Empty(world.Health.Troubles);
    }

    [Fact]
    public async Task New_installation_between_rare_batches_finalizes_by_proof_within_30_seconds()
    {
        using ProfileWorld world = new(ChainProfile.Small, ProfileSource.OpNode, hasGossip: true);
        world.Source.HasSafeHeadDatabase = true;
        while (world.Elapsed < TimeSpan.FromSeconds(30)) await world.StepAsync();

        Assert.Equal(world.Source.Finalized, world.Heads.Finalized?.Id.Number);
        Assert.True(Assert.Single(world.Heads.Sources).HasProof);
    }

    [Fact]
    public async Task New_installation_without_a_supernode_backfills_the_interop_delay_at_its_start()
    {
        using ProfileWorld world = new(ChainProfile.OpMainnet, ProfileSource.OpNode, hasGossip: true);
        await RunHealthyUntilAsync(TimeSpan.FromMinutes(4));
        Assert.True(world.Stored?.Count >= world.Chain.Profile.BlocksIn(TimeSpan.FromHours(15)));

        // After a start, the source must finalize twice.
        await RunHealthyUntilAsync(TimeSpan.FromMinutes(13));
        Assert.NotNull(world.Heads.Finalized);

        async Task RunHealthyUntilAsync(TimeSpan elapsed)
        {
            while (world.Elapsed < elapsed)
            {
                await world.StepAsync();
                AssertHealthy(world);
            }
        }
    }

    [Fact]
    public async Task Blocks_between_an_old_safe_head_and_the_retained_ones_are_fetched_once()
    {
        using ProfileWorld world = new(ChainProfile.SmallFast, ProfileSource.OpNode, hasGossip: true);
        while (world.Elapsed < TimeSpan.FromHours(1)) await world.StepAsync();

        Assert.Equal((world.Source.Safe, 0), (world.Heads.Safe?.Id.Number, world.Refetched));
    }

    [Fact]
    public async Task Slow_backfill_to_the_first_safe_head_is_shown_as_catching_up_with_its_progress()
    {
        using ProfileWorld world = new(ChainProfile.Small, ProfileSource.OpNode, hasGossip: true);
        world.Follower.Ranges.PageLength = 8;
        while (world.IsStarting) await world.StepAsync();

        ulong missing = world.Stored!.Value.First - world.Source.Safe;
        await world.StepAsync();

        string blocks = FormattableString.Invariant($"{missing:N0} blocks");
        Assert.Equal($"Catching up: {blocks}.", world.Health.Text);
        Assert.Contains(blocks, world.Heads.FinalityWait ?? world.Heads.FinalityNotice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("l3", 0.8)]
    [InlineData("small", 2.5 + 4.8)]   // counts from the first batch
    public async Task Stopped_L1_finality_is_reported_despite_restarts(string name, double hours)
    {
        using ProfileWorld world = new(ChainProfile.Named(name), ProfileSource.OpNode, hasGossip: true);
        world.RestartInterval = TimeSpan.FromMinutes(35);
        world.Chain.L1FinalityStoppedAt = world.Now;
        while (world.Health.Ok && world.Elapsed.TotalHours < 2 * hours) await world.StepAsync();

        Assert.Equal(Conditions.FinalityStalled.Code, Assert.Single(world.Health.Troubles).Code);
        Assert.InRange(world.Elapsed.TotalHours, hours, 1.1 * hours);
    }

    /// <summary>A finalized block that never advances may be the mark of execution-layer sync, which L1 can still lose.</summary>
    [Fact]
    public async Task Clock_that_is_briefly_a_window_ahead_confirms_no_finalized_block_of_an_execution_client()
    {
        using ProfileWorld world = new(ChainProfile.L3, ProfileSource.Execution, hasGossip: true);
        world.Chain.L1FinalityStoppedAt = world.Now;
        while (world.IsStarting) await world.StepAsync();

        world.ProcessClock.SkipWall(TimeSpan.FromDays(1));
        await world.StepAsync();
        world.ProcessClock.SkipWall(TimeSpan.FromDays(-1));
        while (world.Elapsed < TimeSpan.FromMinutes(5)) await world.StepAsync();

        Assert.Equal((null, true), (world.Heads.Finalized, world.Heads.IsAwaitingConfirmation));
    }

    /// <summary>Returns the bound that chains.md and ADR 20 give for the delay behind the source's finalized head.</summary>
    private static TimeSpan FinalityBound(ChainProfile profile, ProfileSource source, bool hasGossip)
    {
        bool showsDerivation = source is ProfileSource.OpNode or ProfileSource.Supernode;
        if (profile.HasInterop && source == ProfileSource.OpNode) return TimeSpan.FromHours(3) + TimeSpan.FromMinutes(6);
        if (!showsDerivation && profile.BatchInterval > profile.FinalityDelay) return profile.BatchInterval;

        // L1 may supply a signer, so each start waits a minute for a gossip peer.
        return TimeSpan.FromSeconds(source == ProfileSource.ExecutionWithL1 && !hasGossip ? 120 : 30);
    }

    private static void AssertHealthy(ProfileWorld world)
    {
        bool isBatchOverdue = world.WindowUsed > 0.75;
        bool hasFalseAlert = world.Health.Troubles.Any(
            i => i.Level > Severity.Notice && !(isBatchOverdue && i.Code == Conditions.SafeHeadStalled.Code));
        Require(world, !hasFalseAlert, "A healthy chain has an incident");
        bool isEarly = world.Heads.Finalized is { } finalized && finalized.Id.Number > world.Source.Finalized;
        Require(world, !isEarly, "A block was finalized early");
        if (world.IsStarting || isBatchOverdue) return;

        Require(world, world.Health.State == HealthState.Well, "The status is not Healthy");
        Require(world, world.Heads.Safe?.Id.Number == world.Source.Safe, "The safe head is late");
        bool hasNotice = (world.Heads.FinalityWait ?? world.Heads.FinalityNotice) is not null;
        Require(world, world.Heads.Finalized is not null || hasNotice, "No notice explains the missing finalized head");
    }

    private static async Task AssertStoppedBatcherIsReportedAsync(ProfileWorld world)
    {
        // A chain whose batches are normally later than the critical threshold gets no earlier warning.
        ChainProfile profile = world.Chain.Profile;
        bool expectsWarning = profile.BatchInterval < 0.75 * profile.BatchWindowTime;
        world.Chain.BatcherStoppedAt = world.Now;
        if (expectsWarning) await AssertIncidentAtAsync(0.6, Severity.Warning);
        await AssertIncidentAtAsync(0.8, Severity.Critical);

        async Task AssertIncidentAtAsync(double windowUsed, Severity level)
        {
            while (world.WindowUsed < windowUsed || world.IsStarting) await world.StepAsync();
            bool isReported = world.Health.Troubles is [var only] && only.Code == Conditions.SafeHeadStalled.Code
                && only.Level == level;
            Require(world, isReported, $"The stopped batcher is not the only incident, with severity {level},");
        }
    }

    private static void Require(ProfileWorld world, bool condition, string failure)
    {
        if (!condition) Assert.Fail($"{failure} {world}");
    }

    private static TheoryData<string, ProfileSource, bool, bool> CombineAll() => new(
        from profile in ChainProfile.All
        from source in Enum.GetValues<ProfileSource>()
        from hasGossip in Both
        from restarts in Both
        select (profile.Name, source, hasGossip, restarts));
}
