using System.Collections.Concurrent;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Gossip;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Heads.Gossip;

/// <summary>A silo writes a gossiped block unless another silo is confirmed to have stored it.</summary>
public sealed class DeferredWriteQueueTests
{
    private readonly FakeTime _time = new();
    private readonly ConcurrentQueue<ulong> _written = new();
    private readonly DeferredWriteQueue _queue;
    private bool _isWriter;
    private int _queries;

    public DeferredWriteQueueTests()
    {
        _queue = new DeferredWriteQueue(() => _isWriter, _time);
        _queue.OnResponse([]);
    }

    [Fact]
    public async Task Confirmed_block_is_not_written_and_the_next_is_written_after_a_second_without_a_confirmation()
    {
        Add(1);
        Add(2);
        _time.Advance(TimeSpan.FromMilliseconds(750));
        await _time.WhenArmedAsync(2);
        Assert.Equal(2, Volatile.Read(ref _queries));
        Assert.Equal([Id(1), Id(2)], _queue.Blocks);

        _queue.OnResponse([Id(1)]);
        Assert.Empty(_written);
        _time.Advance(TimeSpan.FromMilliseconds(250));

        await TestTime.SpinUntilAsync(() => !_written.IsEmpty);
        Assert.Equal([2UL], _written);
    }

    [Fact]
    public async Task Silo_takes_over_for_10_seconds_after_a_missing_confirmation()
    {
        Add(1);
        _time.Advance(TimeSpan.FromMilliseconds(750));
        await _time.WhenArmedAsync(1);
        _time.Advance(TimeSpan.FromMilliseconds(250));
        await TestTime.SpinUntilAsync(() => !_written.IsEmpty);

        _time.Advance(TimeSpan.FromSeconds(9));
        Add(2);
        _time.Advance(TimeSpan.FromSeconds(1));
        Add(3);

        Assert.Equal([1UL, 2UL], _written);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Blocks_are_written_immediately_and_in_order_on_the_head_grains_silo_or_without_its_confirmations(bool isWriter)
    {
        Add(1);
        _isWriter = isWriter;
        if (!isWriter) _queue.OnResponse(null);
        Add(2);

        Assert.Equal([1UL, 2UL], _written);
    }

    private static BlockId Id(ulong number) => new(number, default);

    private void Add(ulong number) =>
        _queue.Add(Id(number), () => _written.Enqueue(number), () => Interlocked.Increment(ref _queries));
}
