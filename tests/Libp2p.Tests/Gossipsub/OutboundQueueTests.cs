using OpSync.Libp2p.Protocols.Gossipsub;
using Xunit;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>The outbound queue for a slow peer.</summary>
public sealed class OutboundQueueTests
{
    private static readonly GossipsubOptions Options = new()
    {
        OutboundQueueMax = 3,
        OutboundBytesMax = 100,
        OutboundUrgentMax = 4,
        OutboundFullTime = TimeSpan.FromSeconds(10),
    };

    private readonly OutboundQueue _queue = new(Options);
    private TimeSpan _now;

    [Fact]
    public void Prompt_and_urgent_frames_are_dequeued_before_bulk_frames_each_in_fifo_order()
    {
        Add(1, OutboundLane.Bulk);
        Add(2, OutboundLane.Bulk);
        Add(3, OutboundLane.Prompt);
        Add(4, OutboundLane.Urgent);
        Assert.Equal([3, 4, 1, 2], Take());
    }

    [Fact]
    public void Oldest_messages_are_evicted_by_count_and_by_size()
    {
        for (int size = 1; size <= 5; size++) Assert.True(Add(size, OutboundLane.Bulk));
        Assert.Equal([3, 4, 5], Take());
        Add(60, OutboundLane.Bulk);
        Add(30, OutboundLane.Bulk);
        Add(20, OutboundLane.Bulk);
        Assert.Equal([30, 20], Take());
    }

    [Fact]
    public void Full_priority_lane_drops_prompt_frames_silently_and_returns_false_for_urgent_ones()
    {
        for (int size = 1; size <= 4; size++) Assert.True(Add(size, OutboundLane.Prompt));
        Assert.Equal(2, _queue.Count);
        Assert.True(Add(5, OutboundLane.Urgent));
        Assert.True(Add(6, OutboundLane.Urgent));
        Assert.False(Add(7, OutboundLane.Urgent));
        Assert.Equal([1, 2, 5, 6], Take());
    }

    [Fact]
    public void Queue_is_stuck_when_it_was_full_long_ago_and_never_empty_since()
    {
        for (int size = 1; size <= 4; size++) Add(size, OutboundLane.Bulk);
        _now += TimeSpan.FromSeconds(9);
        Assert.False(_queue.IsStuck(_now));
        Assert.True(_queue.TryTake(out _));
        _now += TimeSpan.FromSeconds(1);
        Assert.True(_queue.IsStuck(_now));
        Take();
        Assert.False(_queue.IsStuck(_now));
    }

    private bool Add(int size, OutboundLane lane) => _queue.TryAdd(new OutboundFrame(new byte[size], null), lane, _now);

    private List<int> Take()
    {
        List<int> sizes = [];
        while (_queue.TryTake(out OutboundFrame frame)) sizes.Add(frame.Bytes.Length);
        return sizes;
    }
}
