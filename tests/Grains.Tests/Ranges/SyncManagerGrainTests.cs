using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Ranges;

/// <summary>Syncing a chain up to one trusted block.</summary>
public sealed class SyncManagerGrainTests
{
    private static readonly WorldOptions Followed = new() { Following = new FollowOptions() };

    [Fact]
    public async Task Near_target_is_fetched_by_hash_with_its_ancestors_and_becomes_the_head()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(Followed with { Silos = 2 });
        await StoreAsync(world, 100);
        await world.AddAsync(Giving("a"), Giving("b"));
        TargetReport target = await ReachAsync(world, Post(110) with { Source = "b" });

        Assert.Equal((TargetState.Complete, 110UL), (target.State, target.Number));
        Assert.Equal(["b"], target.Asked);
        Assert.Null(target.RangeId);
        Assert.Equal(Enumerable.Range(101, 10), world.ScriptedPeers.ByHash.Select(static b => (int)b.Number).Order());
        await world.AssertHoldsAsync(100, 110);
        Assert.Equal(Enumerable.Range(100, 11), world.Store.Appended.Select(static n => (int)n));   // a crash leaves no gap
        Assert.Equal(HeadSource.Administrator, (await UntilHeadAsync(world, 110)).By);

        // The block is already stored, so no peer is queried.
        TargetReport again = await ReachAsync(world, Post(108));
        Assert.Equal((TargetState.Complete, 0), (again.State, again.Asked.Length));
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Blocks_waiting_on_a_full_disk_are_not_fetched_again()
    {
        FakeTime time = new();
        await using SiloWorld world = await SiloWorld.StartAsync(Followed with { Time = time });
        await StoreAsync(world, 100);
        await world.AddAsync(Giving("a"));
        world.Store.Full = "The disk is full.";
        Assert.Null((await Manager(world).Post(Post(105))).Refusal);
        await AdvanceUntilAsync(() => Task.FromResult(world.Store.AppendsTried > 1));

        TimeSpan begun = time.Elapsed;
        await AdvanceUntilAsync(() => Task.FromResult(time.Elapsed - begun > TimeSpan.FromMinutes(2)));
        Assert.Equal(5, world.ScriptedPeers.ByHash.Length);

        world.Store.Full = null;
        await AdvanceUntilAsync(async () => (await Manager(world).List())[0].State == TargetState.Complete);
        Assert.Equal(5, world.ScriptedPeers.ByHash.Length);
        await AdvanceUntilAsync(() => Task.FromResult(world.BudgetUsed == 0));

        Task AdvanceUntilAsync(Func<Task<bool>> condition) => SiloWorld.UntilAsync(
            async () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(250));
                await Manager(world).List();   // lets the grain process each tick
                return await condition();
            },
            "It does not happen.");
    }

    private static ScriptedPeer Giving(string id)
    {
        ScriptedPeer peer = ScriptedPeer.Honest(id);
        peer.Ancestors = TestChain.Right;
        return peer;
    }

    private static TargetPost Post(ulong number) => new(TestChain.Right.HashAt(number), number, TrustRank.Configured);

    private static ISyncManagerGrain Manager(SiloWorld world) => world.Grains.GetSyncManager(TestChain.Id);

    private static async Task<Head> UntilHeadAsync(SiloWorld world, ulong number)
    {
        Head? head = null;
        await SiloWorld.UntilAsync(
            async () => (head = (await world.Grains.GetHeads(TestChain.Id).GetReport()).Unsafe)?.Id.Number == number,
            () => $"{head?.Id}");
        return head!.Value;
    }

    /// <summary>Stores one block to simulate existing data.</summary>
    private static async Task StoreAsync(SiloWorld world, ulong number)
    {
        var facts = TestChain.Right[number];
        StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(number));
        await world.Store.AppendAsync(
            [new AppendItem(block, TrustRank.Configured)],
            TestContext.Current.CancellationToken);
    }

    private static async Task<TargetReport> ReachAsync(SiloWorld world, TargetPost post)
    {
        Assert.Null((await Manager(world).Post(post)).Refusal);
        TargetReport? target = null;
        await SiloWorld.UntilAsync(
            async () => (target = (await Manager(world).List()).Single(t => t.Hash == post.Hash)).State != TargetState.Running,
            () => $"{target}");
        return target!;
    }
}
