using Microsoft.Extensions.DependencyInjection;
using OpSync.Codec.Keccak;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Grains.Tests.Kit;
using OpSync.Silo.Storing;
using OpSync.Sync.Asking;
using OpSync.Sync.Storing;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>The way of proven blocks to the disk: in groups, acknowledged when durable, waiting while the disk is full.</summary>
public sealed class StoreWriterTests
{
    private const ulong First = 1, Last = 600;

    [Fact]
    public async Task Blocks_that_wait_for_a_slow_store_are_committed_in_large_groups()
    {
        await using World world = await World.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2"));
        world.Store.Hold();
        string range = await world.PostAsync(First, Last);
        StoreWriter[] writers = [.. world.Silos.Services.Select(s => s.GetRequiredService<StoreWriter>())];
        await world.UntilAsync(
            range, _ => Enumerable.Range((int)First, (int)Last).All(n => writers.Any(w => w.IsQueued(TestChain.Id, TestChain.Right.HashAt((ulong)n)))));

        world.Store.Release();
        await world.EndAsync(range);

        int[] groups = world.Store.Groups;
        Assert.Equal((int)(Last - First + 1), groups.Sum());
        Assert.All(groups, size => Assert.InRange(size, 1, new StoreWriterOptions().GroupBlocksMax));
        Assert.True(groups.Average() > 32, string.Join(", ", groups));
        StoreWriterFigures[] figures = [.. world.Silos.Services.Select(s => s.GetRequiredService<StoreWriterFigures>())];
        Assert.Equal((groups.Length, groups.Sum()), (figures.Sum(f => f.Commits), figures.Sum(f => f.Blocks)));
    }

    [Fact]
    public async Task Nothing_counts_as_stored_before_its_commit_returned()
    {
        await using World world = await World.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        world.Store.Hold();
        string range = await world.PostAsync(First, 100);

        RangeReport waiting = await world.UntilAsync(range, r => r.Cursor is null && world.Store.AppendsTried > 0);

        Assert.Equal((RangeState.Running, 0UL, 100), (waiting.State, waiting.Stored, waiting.Quarantined));
        Assert.Empty((await world.Reader.Read(new BlockPageQuery(First, 100, 100, 1 << 20, TimeSpan.Zero))).Blocks);
        Assert.Equal(Enumerable.Range(1, 100).Sum(n => (long)TestChain.Right.WireAt((ulong)n).Length), world.BudgetUsed);

        world.Store.Release();
        Assert.Equal(100UL, (await world.EndAsync(range)).Stored);
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Full_disk_stalls_the_range_and_loses_nothing()
    {
        await using World world = await World.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        world.Store.Full = "The disk is full: free 1 GiB below /data.";
        string range = await world.PostAsync(First, 300);

        RangeReport stalled = await world.UntilAsync(range, r => r.StallCode == nameof(StallReason.StoreStalled) && r.Cursor is null);

        Assert.Equal(("The disk is full: free 1 GiB below /data.", 0UL), (stalled.StallText, stalled.Stored));
        world.Store.Full = null;
        RangeReport ended = await world.EndAsync(range);
        Assert.Equal((RangeState.Complete, 300UL, "None"), (ended.State, ended.Stored, ended.StallCode));
        await world.AssertHoldsAsync(First, 300);
        Assert.Empty(world.Crowd.AskedTwice());
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Silo_killed_on_a_full_disk_fetches_again_what_was_never_durable()
    {
        await using World world = await World.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        string before = await world.PostAsync(201, 300);
        await world.EndAsync(before);
        world.Store.Full = "The disk is full.";
        string range = await world.PostAsync(First, 300);
        await world.UntilAsync(range, r => r.Cursor is null);

        await world.KillAsync();
        int asked = world.Crowd.Log.Length;
        await world.StartSiloAsync();

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        Assert.Equal(Enumerable.Range(1, 200).Select(n => (ulong)n), world.Crowd.Log.Skip(asked).Select(a => a.Number).Order());
        await world.AssertHoldsAsync(First, 300);
    }

    [Fact]
    public async Task Range_whose_end_cannot_be_written_ends_a_little_later()
    {
        await using World world = await World.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        await world.EndAsync(await world.PostAsync(First, 50, TrustRank.Caller));
        int asked = world.Crowd.Log.Length;

        // The blocks are there; all that is left is to raise their rank, which fails the first time.
        world.Store.FailRaiseOnce = true;
        string range = await world.PostAsync(First, 50);

        RangeReport ended = await world.EndAsync(range);
        Assert.Equal((RangeState.Complete, 50UL), (ended.State, ended.Stored));
        Assert.False(world.Store.FailRaiseOnce);
        await world.AssertHoldsAsync(First, 50);
        Assert.Equal(asked, world.Crowd.Log.Length);
    }

    [Fact]
    public async Task Block_that_somebody_waits_for_does_not_wait_for_more()
    {
        TimeSpan ever = TimeSpan.FromDays(1);
        await using World world = await World.StartAsync(
            new WorldOptions { Writer = new StoreWriterOptions { Linger = ever, LingerMax = ever } });
        var facts = TestChain.Right[1];
        StoredBlock block = new(1, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(1));
        TaskCompletionSource<AppendResult?> done = new();
        PaidBytes paid = PaidBytes.TryTake(world.Budget, block.Wire.Length, urgent: true)!;
        Assert.True(world.Service<StoreWriter>().TryEnqueue(
            new StoreJob(TestChain.Id, new AppendItem(block, TrustRank.Signed), null, paid, done.SetResult)));
        Assert.Equal(facts.Id, (await done.Task)!.Value.Block);
    }

    [Fact]
    public async Task Block_that_a_full_queue_refuses_stays_with_its_owner_and_is_taken_later()
    {
        await using World world = await World.StartAsync(new WorldOptions { Writer = new StoreWriterOptions { QueueMax = 1 } });
        StoreWriter writer = world.Service<StoreWriter>();
        Buffer owner = new();
        StoreJob third = JobOf(world, 3, owner);
        world.Store.Hold();
        Assert.True(writer.TryEnqueue(JobOf(world, 1, new Buffer())));
        await World.UntilAsync(() => Task.FromResult(world.Store.AppendsTried == 1), "The writer does not begin.");
        Assert.True(writer.TryEnqueue(JobOf(world, 2, new Buffer())));

        Assert.False(writer.TryEnqueue(third));
        Assert.Equal((false, false), (writer.IsQueued(TestChain.Id, TestChain.Right.HashAt(3)), owner.IsBack));

        world.Store.Release();
        await World.UntilAsync(() => Task.FromResult(writer.TryEnqueue(third)), "The queue stays full.");
        await World.UntilAsync(() => Task.FromResult(world.Store.Durable.Count == 3), "The third block is not stored.");
    }

    /// <summary>A disk that has no room for ranges takes the newest blocks for a while.</summary>
    [Fact]
    public async Task Block_that_somebody_waits_for_does_not_queue_behind_a_range_that_the_store_refuses()
    {
        await using World world = await World.StartAsync();
        await world.AddAsync(ScriptedPeer.Honest("honest"));
        world.Store.Full = "The disk is full.";
        world.Store.TakesWhenFull = 1;
        string range = await world.PostAsync(First, 100);
        await world.UntilAsync(range, static r => r.StallCode == nameof(StallReason.StoreStalled));

        var facts = TestChain.Right[200];
        StoredBlock block = new(200, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(200));
        TaskCompletionSource<AppendResult?> done = new();
        PaidBytes paid = PaidBytes.TryTake(world.Budget, block.Wire.Length, urgent: true)!;
        Assert.True(world.Service<StoreWriter>().TryEnqueue(
            new StoreJob(TestChain.Id, new AppendItem(block, TrustRank.Signed), null, paid, done.SetResult)));
        Assert.Equal(facts.Id, (await done.Task)!.Value.Block);
    }

    [Fact]
    public async Task Buffer_of_a_block_comes_back_once_its_bytes_are_durable_and_that_of_a_second_copy_at_once()
    {
        await using World world = await World.StartAsync();
        StoreWriter writer = world.Service<StoreWriter>();
        Buffer first = new(), second = new();
        world.Store.Hold();
        Assert.True(writer.TryEnqueue(JobOf(world, 7, first)));
        Assert.True(writer.TryEnqueue(JobOf(world, 7, second)));
        await World.UntilAsync(() => Task.FromResult(world.Store.AppendsTried == 1), "The writer does not begin.");
        Assert.Equal((false, true), (first.IsBack, second.IsBack));

        world.Store.Release();
        await World.UntilAsync(() => Task.FromResult(first.IsBack), "The buffer does not come back.");
        StoredHeader header = Assert.Single(
            await world.Store.ReadHeadersAsync(7, TrustRank.Signed, 10, TestContext.Current.CancellationToken));
        Assert.Equal(TestChain.Right.HashAt(7), Keccak256.Hash(header.Rlp));
    }

    [Fact]
    public async Task Block_that_the_store_refuses_gives_its_buffer_back_and_whoever_waits_hears_of_it()
    {
        await using World world = await World.StartAsync();
        world.ExpectFaults();
        StoreWriter writer = world.Service<StoreWriter>();
        var facts = TestChain.Right[7];
        StoredBlock block = new(7, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(7));
        Buffer buffer = new();
        PaidBytes paid = new(world.Budget, urgent: false, buffer);
        Assert.True(paid.TryGrow(block.Wire.Length));
        TaskCompletionSource<AppendResult?> done = new();
        world.Store.Refuses = true;
        Assert.True(writer.TryEnqueue(
            new StoreJob(TestChain.Id, new AppendItem(block, TrustRank.Signed), null, paid, done.SetResult)));

        Assert.Null(await done.Task.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken));
        Assert.True(buffer.IsBack);
        Assert.False(writer.IsQueued(TestChain.Id, block.Hash));
        await world.BudgetReturnsAsync();
    }

    /// <summary>The second may be gossiped, while a range has fetched the block for a caller.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Second_promotion_of_a_block_raises_its_rank(bool isCommitting, bool isAwaited)
    {
        await using World world = await World.StartAsync();
        StoreWriter writer = world.Service<StoreWriter>();
        world.Store.Hold();
        if (!isCommitting) Enqueue(1, TrustRank.Configured);   // keeps the writer busy
        else Enqueue(7, TrustRank.Caller);
        await World.UntilAsync(() => Task.FromResult(world.Store.AppendsTried == 1), "The writer does not begin.");
        if (!isCommitting) Enqueue(7, TrustRank.Caller);

        Enqueue(7, TrustRank.Configured, isAwaited);
        Enqueue(7, TrustRank.Signed);
        world.Store.Release();

        await World.UntilAsync(() => Task.FromResult(!writer.IsQueued(TestChain.Id, TestChain.Right.HashAt(7))), "The block stays queued.");
        Assert.Equal(TrustRank.Configured, (await world.Store.GetCanonicalAsync(7, TestContext.Current.CancellationToken))!.Value.Rank);
        await world.BudgetReturnsAsync();

        void Enqueue(ulong number, TrustRank rank, bool isAwaited = false)
        {
            var facts = TestChain.Right[number];
            StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(number));
            PaidBytes paid = PaidBytes.TryTake(world.Budget, block.Wire.Length, urgent: false)!;
            StoreJob job = new(TestChain.Id, new AppendItem(block, rank), null, paid);
            Assert.True(writer.TryEnqueue(isAwaited ? job with { Done = static _ => { } } : job));
        }
    }

    private static StoreJob JobOf(World world, ulong number, Buffer owner)
    {
        var facts = TestChain.Right[number];
        StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(number));
        PaidBytes paid = new(world.Budget, urgent: false, owner);
        Assert.True(paid.TryGrow(block.Wire.Length));
        return new StoreJob(TestChain.Id, new AppendItem(block, TrustRank.Signed), null, paid);
    }

    private sealed class Buffer : IDisposable
    {
        public bool IsBack { get; private set; }

        public void Dispose() => IsBack = true;
    }
}
