using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Grains.Tests.Cluster;
using OpSync.Silo.Cluster;
using OpSync.Silo.Storing;
using OpSync.SiloKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>A range's blocks are committed in groups, acknowledged once durable, and held while the disk is full.</summary>
public sealed class StoreWriterTests
{
    private const ulong First = 1, Last = 600;

    [Fact]
    public async Task Blocks_that_wait_for_a_slow_store_are_committed_in_large_groups()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"));
        world.Store.Hold();
        string range = await world.PostAsync(First, Last);
        StoreWriter[] writers = [.. world.Silos.Services.Select(s => s.GetRequiredService<StoreWriter>())];
        await world.UntilAsync(
            range,
            _ => Enumerable.Range((int)First, (int)Last)
                .All(n => writers.Any(w => w.IsQueued(TestChain.Id, TestChain.Right.HashAt((ulong)n)))));

        world.Store.Release();
        await world.EndAsync(range);

        int[] groups = world.Store.Groups;
        Assert.Equal((int)(Last - First + 1), groups.Sum());
        Assert.All(groups, size => Assert.InRange(size, 1, new StoreWriterOptions().GroupBlocksMax));
        Assert.True(groups.Average() > 32, string.Join(", ", groups));
        StoreWriterStats[] figures = [.. world.Silos.Services.Select(s => s.GetRequiredService<StoreWriterStats>())];
        Assert.Equal((groups.Length, groups.Sum()), (figures.Sum(f => f.Commits), figures.Sum(f => f.Blocks)));
    }

    [Fact]
    public async Task Blocks_whose_commit_hangs_on_a_silo_without_the_store_are_fetched_again_on_another()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions
        {
            Silos = 2,
            Services = static services => services.AddSingleton<Outage>().AddSingleton<StoreProbe>(static s =>
            {
                Outage probes = s.GetRequiredService<Outage>();
                return _ => probes.PassAsync();
            }),
        });
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        world.Store.Hold();
        string range = await world.PostAsync(First, 50);
        await world.UntilAsync(range, _ => world.Silos.Services.Any(HasAllBlocks));
        IServiceProvider cut = world.Silos.Services.First(HasAllBlocks);
        IServiceProvider other = world.Silos.Services.Single(silo => silo != cut);

        cut.GetRequiredService<Outage>().Begin(new IOException("The database is unreachable."));

        await world.UntilAsync(range, _ => HasAllBlocks(other));
        world.Store.Release();
        Assert.Equal(50UL, (await world.EndAsync(range)).Stored);

        static bool HasAllBlocks(IServiceProvider silo) => Enumerable.Range((int)First, 50)
            .All(n => silo.GetRequiredService<StoreWriter>().IsQueued(TestChain.Id, TestChain.Right.HashAt((ulong)n)));
    }

    [Fact]
    public async Task Nothing_counts_as_stored_before_its_commit_returned()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        world.Store.Hold();
        string range = await world.PostAsync(First, 100);

        RangeReport waiting = await world.UntilAsync(range, r => r.Cursor is null && world.Store.AppendsTried > 0);

        Assert.Equal((RangeState.Running, 0UL, 100), (waiting.State, waiting.Stored, waiting.Quarantined));
        Assert.Empty((await world.Reader.Read(new BlockPageQuery(First, 100, 100, 1 << 20))).Blocks);
        Assert.Equal(Enumerable.Range(1, 100).Sum(n => (long)TestChain.Right.WireAt((ulong)n).Length), world.BudgetUsed);

        world.Store.Release();
        Assert.Equal(100UL, (await world.EndAsync(range)).Stored);
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Full_disk_stalls_the_range_and_loses_nothing()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        world.Store.Full = "The disk is full: free 1 GiB below /data.";
        string range = await world.PostAsync(First, 300);

        RangeReport stalled = await world.UntilAsync(
            range, r => r.StallCode == nameof(StallReason.StoreStalled) && r.Cursor is null);

        Assert.Equal(("The disk is full: free 1 GiB below /data.", 0UL), (stalled.StallText, stalled.Stored));
        world.Store.Full = null;
        RangeReport ended = await world.EndAsync(range);
        Assert.Equal((RangeState.Complete, 300UL, "None"), (ended.State, ended.Stored, ended.StallCode));
        await world.AssertHoldsAsync(First, 300);
        Assert.Empty(world.ScriptedPeers.AskedTwice());
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Silo_killed_on_a_full_disk_refetches_only_non_durable_blocks()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        string before = await world.PostAsync(201, 300);
        await world.EndAsync(before);
        world.Store.Full = "The disk is full.";
        string range = await world.PostAsync(First, 300);
        await world.UntilAsync(range, r => r.Cursor is null);

        await world.KillAsync();
        int asked = world.ScriptedPeers.Log.Length;
        await world.StartSiloAsync();

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        Assert.Equal(
            Enumerable.Range(1, 200).Select(n => (ulong)n), world.ScriptedPeers.Log.Skip(asked).Select(a => a.Number).Order());
        await world.AssertHoldsAsync(First, 300);
    }

    [Fact]
    public async Task Range_of_stored_blocks_completes_without_refetching_after_raising_their_rank_fails_once()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await world.EndAsync(await world.PostAsync(First, 50, TrustRank.Caller));
        int asked = world.ScriptedPeers.Log.Length;

        // The blocks are already stored. Only their rank must be raised, which fails the first time.
        world.Store.FailRaiseOnce = true;
        string range = await world.PostAsync(First, 50);

        RangeReport ended = await world.EndAsync(range);
        Assert.Equal((RangeState.Complete, 50UL), (ended.State, ended.Stored));
        Assert.False(world.Store.FailRaiseOnce);
        await world.AssertHoldsAsync(First, 50);
        Assert.Equal(asked, world.ScriptedPeers.Log.Length);
    }
}
