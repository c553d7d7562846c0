using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Codec.Keccak;
using OpSync.Silo.Chains;
using OpSync.Silo.Storing;
using OpSync.SiloKit;
using OpSync.Storage;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Buffer ownership and ordering of single blocks in the store writer's queue.</summary>
public sealed class StoreQueueTests : IAsyncDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("opsync-queue-").FullName;
    private readonly ByteBudget _budget = new(64 << 20);
    private readonly TaskCompletionSource<AppendResult?> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly DataDirectory _directory;
    private readonly TestStore _store;
    private StoreWriter _writer = null!;

    public StoreQueueTests()
    {
        _directory = DataDirectory.OpenWriter(_path, ChainIdentity.Of(TestChain.Right.Spec));
        _store = new TestStore(_directory.Blocks);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Task<AppendResult?> Done => _done.Task.WaitAsync(TestTime.Max, Token);

    public async ValueTask DisposeAsync()
    {
        _store.Release();
        _store.Full = null;
        await _writer.StopAsync(CancellationToken.None);
        _writer.Dispose();
        await _directory.DisposeAsync();
        Directory.Delete(_path, recursive: true);
    }

    [Fact]
    public async Task Awaited_block_is_committed_without_lingering_for_a_batch()
    {
        TimeSpan ever = TimeSpan.FromDays(1);
        await StartAsync(new StoreWriterOptions { Linger = ever, LingerMax = ever });
        Assert.True(_writer.TryEnqueue(JobOf(1) with { Done = _done.SetResult }));
        Assert.Equal(TestChain.Right.IdAt(1), (await Done)?.Block);
    }

    /// <summary>A disk that is too full for ranges still accepts new blocks for a while.</summary>
    [Fact]
    public async Task Awaited_block_does_not_queue_behind_blocks_that_the_store_rejects()
    {
        (_store.Full, _store.TakesWhenFull) = ("The disk is full.", 1);
        await StartAsync(null, JobOf(1), JobOf(2));
        await UntilAsync(() => _store.AppendsTried > 0);

        Assert.True(_writer.TryEnqueue(JobOf(200) with { Done = _done.SetResult }));

        Assert.Equal(TestChain.Right.IdAt(200), (await Done)?.Block);
        Assert.True(IsQueued(1));
    }

    [Fact]
    public async Task Block_rejected_by_a_full_queue_stays_with_its_owner_and_is_accepted_later()
    {
        await StartAsync(new StoreWriterOptions { QueueMax = 1 });
        Buffer owner = new();
        StoreJob third = JobOf(3, owner);
        await HoldAsync(JobOf(1));
        Assert.True(_writer.TryEnqueue(JobOf(2)));

        Assert.False(_writer.TryEnqueue(third));
        Assert.Equal((false, false), (IsQueued(3), owner.IsBack));

        _store.Release();
        await UntilAsync(() => _writer.TryEnqueue(third));
        await UntilAsync(() => _store.Durable.Count == 3);
    }

    [Fact]
    public async Task Buffer_is_released_once_its_block_is_durable_and_immediately_for_a_duplicate()
    {
        await StartAsync();
        Buffer first = new(), second = new();
        await HoldAsync(JobOf(7, first));
        Assert.True(_writer.TryEnqueue(JobOf(7, second)));
        Assert.Equal((false, true), (first.IsBack, second.IsBack));

        _store.Release();
        await UntilAsync(() => first.IsBack);
        StoredHeader header = Assert.Single(await _store.ReadHeadersAsync(7, TrustRank.Signed, 10, Token));
        Assert.Equal(TestChain.Right.HashAt(7), Keccak256.Hash(header.Rlp));
    }

    [Fact]
    public async Task Block_rejected_by_the_store_releases_its_buffer_and_notifies_its_waiter()
    {
        await StartAsync();
        Buffer buffer = new();
        _store.Refuses = true;
        Assert.True(_writer.TryEnqueue(JobOf(7, buffer) with { Done = _done.SetResult }));

        Assert.Null(await Done);
        await UntilAsync(() => buffer.IsBack && !IsQueued(7) && _budget.Used == 0);
    }

    /// <summary>The second copy may arrive by gossip after a range has fetched the block for a caller.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Block_enqueued_several_times_is_stored_with_the_highest_of_its_ranks(bool isCommitting, bool isAwaited)
    {
        await StartAsync();
        StoreJob first = JobOf(7, rank: TrustRank.Caller);
        await HoldAsync(isCommitting ? first : JobOf(1));
        if (!isCommitting) Assert.True(_writer.TryEnqueue(first));

        Assert.True(_writer.TryEnqueue(JobOf(7, rank: TrustRank.Configured) with { Done = isAwaited ? _done.SetResult : null }));
        Assert.True(_writer.TryEnqueue(JobOf(7)));
        _store.Release();

        await UntilAsync(() => !IsQueued(7) && _budget.Used == 0);
        Assert.Equal(TrustRank.Configured, (await _store.GetCanonicalAsync(7, Token))?.Rank);
    }

    private static Task UntilAsync(Func<bool> isSo) =>
        SiloWorld.UntilAsync(() => Task.FromResult(isSo()), "The writer does not get there.");

    /// <param name="group">Jobs that are queued before the writer starts.</param>
    private Task StartAsync(StoreWriterOptions? options = null, params StoreJob[] group)
    {
        _writer = new StoreWriter(
            new ChainRegistry([new ServedChain(TestChain.Right.Spec, _store)]), SilentGrains.Create(),
            Options.Create((options ?? new StoreWriterOptions()) with { RetryAfter = TimeSpan.FromMilliseconds(50) }), _budget,
            new StoreWriterStats(), TimeProvider.System, NullLogger<StoreWriter>.Instance);
        Assert.All(group, job => Assert.True(_writer.TryEnqueue(job)));
        return _writer.StartAsync(Token);
    }

    /// <summary>Starts a commit that blocks in the store.</summary>
    private Task HoldAsync(StoreJob job)
    {
        _store.Hold();
        Assert.True(_writer.TryEnqueue(job));
        return UntilAsync(() => _store.AppendsTried == 1);
    }

    private bool IsQueued(ulong number) => _writer.IsQueued(TestChain.Id, TestChain.Right.HashAt(number));

    private StoreJob JobOf(ulong number, Buffer? owner = null, TrustRank rank = TrustRank.Signed)
    {
        var facts = TestChain.Right[number];
        StoredBlock block = new(number, facts.Hash, facts.ParentHash, facts.Timestamp, TestChain.Right.WireAt(number));
        BudgetLease paid = new(_budget, urgent: false, owner ?? new Buffer());
        Assert.True(paid.TryGrow(block.Wire.Length));
        return new StoreJob(TestChain.Id, new AppendItem(block, rank), null, paid);
    }

    private sealed class Buffer : IDisposable
    {
        public bool IsBack { get; private set; }

        public void Dispose() => IsBack = true;
    }
}
