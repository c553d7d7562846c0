using OpSync.Codec.Bulk;
using OpSync.Silo.Serving;
using OpSync.SiloKit;
using OpSync.SimulationKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Serving;

/// <summary>One lookup of a store's contiguous runs is shared by all callers.</summary>
public sealed class StoredSpanCacheTests
{
    private static readonly BlockRun Island = new(new BlockRange(5, 9), TestChain.Right.HashAt(9), TestChain.Right.HashAt(4));
    private readonly FakeTime _time = new();
    private readonly Queue<TaskCompletionSource<IReadOnlyList<BlockRun>>> _walks = new();
    private CancellationToken _walkToken;
    private int _walked;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Canceled_caller_ends_its_wait_but_not_the_shared_lookup()
    {
        StoredSpanCache held = Create();
        TaskCompletionSource<IReadOnlyList<BlockRun>> walk = Walk();
        using CancellationTokenSource leaving = new();
        Task<AvailableSpan[]> first = held.GetAsync(leaving.Token), second = held.GetAsync(Token);

        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        walk.SetResult([Island]);

        Assert.Equal([new AvailableSpan(5, 9)], await second);
        Assert.Equal((1, false), (_walked, _walkToken.IsCancellationRequested));
    }

    [Fact]
    public async Task Lookup_is_cached_until_it_expires_and_a_failed_one_is_not_cached()
    {
        StoredSpanCache held = Create();
        Walk().SetException(new IOException("The disk had a bad moment."));
        await Assert.ThrowsAsync<IOException>(() => held.GetAsync(Token));

        Walk().SetResult([Island]);
        await held.GetAsync(Token);
        await held.GetAsync(Token);
        Assert.Equal(2, _walked);

        _time.Advance(TimeSpan.FromSeconds(11));
        Walk().SetResult([]);
        Assert.Empty(await held.GetAsync(Token));
    }

    private TaskCompletionSource<IReadOnlyList<BlockRun>> Walk()
    {
        TaskCompletionSource<IReadOnlyList<BlockRun>> walk = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _walks.Enqueue(walk);
        return walk;
    }

    private StoredSpanCache Create() => new(
        StubProxy.Of<IBlockStore>((_, args) =>
        {
            _walked++;
            _walkToken = (CancellationToken)args[^1]!;
            return new ValueTask<IReadOnlyList<BlockRun>>(_walks.Dequeue().Task);
        }),
        TimeSpan.FromSeconds(10), _time, Token);
}
