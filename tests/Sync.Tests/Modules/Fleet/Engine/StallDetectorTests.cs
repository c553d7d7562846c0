using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Sync.Tests.Modules.Fleet.Engine;

/// <summary>Polls once a second for a minute, on a chain with a block every 2 s.</summary>
public sealed class StallDetectorTests
{
    private static readonly Instant Start = (Instant)new DateTimeOffset(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Stall_lasts_from_the_last_new_head_to_the_next_one() => Assert.Equal(
        new NodeStall(5, At(10), At(30)), Run(static s => new NodeHeads(BlockAt(s is > 10 and < 30 ? 10 : s))));

    [Fact]
    public void Delay_below_the_failover_threshold_is_no_stall() =>
        Assert.Null(Run(static s => new NodeHeads(BlockAt(s / 6 * 6))));

    [Fact]
    public void Halted_chain_is_no_stall() => Assert.Null(Run(static s => new NodeHeads(BlockAt(Math.Min(s, 10))), haltsAt: 10));

    [Fact]
    public void Execution_layer_sync_that_progresses_is_no_stall() =>
        Assert.Null(Run(static s => new NodeHeads(BlockAt(0), Progress: $"headers {s / 3}")));

    [Fact]
    public void Restarted_op_reth_without_its_op_node_is_stalled_although_it_lists_sync_stages() => Assert.Equal(
        new NodeStall(5, At(10), At(40)),
        Run(static s => s is >= 10 and < 40 ? new NodeHeads(BlockAt(10), Progress: "stages") : new NodeHeads(BlockAt(s))));

    [Fact]
    public void Stall_ends_when_the_client_becomes_unreachable() =>
        Assert.Equal(new NodeStall(0, At(0), At(20)), Run(static s => s < 20 ? new NodeHeads(BlockAt(0)) : null));

    private static NodeStall? Run(Func<int, NodeHeads?> poll, int haltsAt = int.MaxValue)
    {
        StallDetector detector = new(TimeSpan.FromSeconds(2));
        for (int s = 0; s < 60; s++) detector.OnPolled(poll(s), BlockAt(Math.Min(s, haltsAt)), At(s));
        return detector.Latest;
    }

    private static BlockId BlockAt(int second) => new((ulong)second / 2, default);

    private static Instant At(int second) => Start + TimeSpan.FromSeconds(second);
}
