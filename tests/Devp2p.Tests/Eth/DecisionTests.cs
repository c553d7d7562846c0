using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

public class DecisionTests
{
    private static readonly EthNodeOptions Options = new() { InboundMax = 5, InboundKeptForBehind = 2, OutboundMax = 2 };
    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Idle = Options.IdleAfter;

    [Fact]
    public void Slots_reserved_for_lagging_clients_are_not_given_to_others()
    {
        OccupiedSlot[] upToDate = [.. Enumerable.Range(1, 3).Select(static i => Place(i))];
        Assert.Equal(EndCause.NoPlace, PeerSlotPolicy.Decide(Place(9), upToDate, Options).Refusal);
        Assert.Equal(default, PeerSlotPolicy.Decide(Place(9, isBehind: true), upToDate, Options));
        Assert.Equal(default, PeerSlotPolicy.Decide(Place(9), upToDate[1..], Options));

        OccupiedSlot[] all = [.. upToDate, Place(4, isBehind: true), Place(5, isBehind: true)];
        Assert.Equal(EndCause.NoPlace, PeerSlotPolicy.Decide(Place(9, isBehind: true), all, Options).Refusal);
        Assert.Equal(default, PeerSlotPolicy.Decide(Place(9, isInbound: false), all, Options));
    }

    [Fact]
    public void Longest_idle_peer_is_evicted_when_all_slots_are_taken()
    {
        OccupiedSlot[] taken =
        [
            Place(1, idle: Idle), Place(2, idle: 2 * Idle), Place(3),
            Place(4, isBehind: true, idle: 3 * Idle), Place(5, isBehind: true),
        ];
        Assert.Equal(Node(2), PeerSlotPolicy.Decide(Place(9), taken, Options).Evicted);
        Assert.Equal(Node(4), PeerSlotPolicy.Decide(Place(9, isBehind: true), taken, Options).Evicted);
        taken[1] = Place(2, idle: Idle - TimeSpan.FromTicks(1));
        Assert.Equal(Node(1), PeerSlotPolicy.Decide(Place(9), taken, Options).Evicted);
        taken[0] = Place(1);
        Assert.Equal(EndCause.NoPlace, PeerSlotPolicy.Decide(Place(9), taken, Options).Refusal);
    }

    [Fact]
    public void Inbound_peer_over_the_per_host_limit_can_only_evict_an_idle_peer_of_the_same_host()
    {
        EthNodeOptions options = Options with { InboundPerHostMax = 2 };
        OccupiedSlot[] taken =
            [Place(1, isBehind: true, host: 7), Place(2, isBehind: true, host: 7), Place(3, idle: Idle, host: 8)];
        Assert.Equal(EndCause.NoPlace, PeerSlotPolicy.Decide(Place(9, isBehind: true, host: 7), taken, options).Refusal);
        Assert.Equal(default, PeerSlotPolicy.Decide(Place(9, host: 8), taken, options));
        Assert.Equal(default, PeerSlotPolicy.Decide(Place(9, isInbound: false), taken, options));
        taken[1] = taken[1] with { IdleFor = Idle };
        Assert.Equal(Node(2), PeerSlotPolicy.Decide(Place(9, isBehind: true, host: 7), taken, options).Evicted);
    }

    [Fact]
    public void Synced_client_cannot_evict_idle_lagging_peers_when_all_slots_are_taken()
    {
        OccupiedSlot[] taken = [.. Enumerable.Range(1, 5).Select(static i => Place(i, isBehind: true, idle: 2 * Idle))];
        Assert.Equal(EndCause.NoPlace, PeerSlotPolicy.Decide(Place(9), taken, Options).Refusal);
    }

    [Fact]
    public void Second_connection_with_the_same_node_id_is_rejected_as_a_duplicate() =>
        Assert.Equal(EndCause.Duplicate, PeerSlotPolicy.Decide(Place(1, isInbound: false), [Place(1)], Options).Refusal);

    [Fact]
    public void Dial_backoff_doubles_after_each_TooManyPeers_and_resets_after_a_session()
    {
        DialBackoff notes = new();
        ConnectionEnd full = new(EndCause.Disconnected, DisconnectReason.TooManyPeers);
        int[] expected = [35, 70, 140, 280, 560, 1120, 1800, 1800];
        foreach (int seconds in expected)
        {
            notes.Add(Node(1), full, wasPeer: false, Now);
            Assert.Equal(Now.AddSeconds(seconds), notes.Find(Node(1))!.DialAfter);
        }

        notes.Add(Node(1), new ConnectionEnd(EndCause.HungUp), wasPeer: true, Now);
        Assert.Equal(new DialRecord(Node(1), new ConnectionEnd(EndCause.HungUp), 0, Now.AddSeconds(35)), notes.Find(Node(1)));
    }

    [Theory]
    [InlineData(EndCause.OtherChain, null, 6 * 3600)]
    [InlineData(EndCause.OtherForks, null, 3600)]
    [InlineData(EndCause.Unreachable, null, 300)]
    [InlineData(EndCause.Disconnected, DisconnectReason.UselessPeer, 900)]
    [InlineData(EndCause.Disconnected, DisconnectReason.SelfConnection, 6 * 3600)]
    [InlineData(EndCause.Disconnected, (DisconnectReason)77, 900)]
    public void Dial_backoff_depends_on_the_disconnect_cause(EndCause cause, DisconnectReason? reason, int seconds)
    {
        DialBackoff notes = new();
        for (int i = 0; i < 100; i++) notes.Add(Node(2), new ConnectionEnd(cause, reason), wasPeer: false, Now);
        Assert.True(notes.Find(Node(2))!.DialAfter <= Now.AddDays(1));
        notes.Add(Node(1), new ConnectionEnd(cause, reason), wasPeer: false, Now);
        Assert.Equal(Now.AddSeconds(seconds), notes.Find(Node(1))!.DialAfter);
    }

    [Fact]
    public void Dial_history_is_bounded()
    {
        DialBackoff notes = new();
        for (int i = 0; i < DialBackoff.CountMax + 10; i++)
        {
            ConnectionEnd end = new(i == 3 ? EndCause.OtherChain : EndCause.HungUp);
            notes.Add(Node(i), end, wasPeer: false, Now.AddSeconds(i));
        }

        Assert.Equal(DialBackoff.CountMax, notes.Count);
        Assert.Null(notes.Find(Node(0)));
        Assert.NotNull(notes.Find(Node(3)));
    }

    [Fact]
    public void Block_range_update_is_throttled_for_new_blocks_and_immediate_after_a_reorg()
    {
        EthRange announced = new(100, 1_000, Node(1));
        RangeUpdateSchedule schedule = new(announced, 0);
        TimeSpan little = TimeSpan.FromSeconds(1), some = TimeSpan.FromSeconds(10), long_ = TimeSpan.FromMinutes(2);
        Assert.False(schedule.ShouldSend(announced, TimeSpan.FromDays(1)));
        Assert.False(schedule.ShouldSend(announced with { Latest = 1_031 }, some));
        Assert.True(schedule.ShouldSend(announced with { Latest = 1_031 }, long_));
        Assert.False(schedule.ShouldSend(announced with { Latest = 9_000 }, little));
        Assert.True(schedule.ShouldSend(announced with { Latest = 1_032 }, some));
        Assert.True(schedule.ShouldSend(announced with { Latest = 999 }, default));
        Assert.True(schedule.ShouldSend(announced with { LatestHash = Node(2) }, default));
        Assert.False(schedule.ShouldSend(announced with { Earliest = 101, Latest = 1_001 }, some));
        Assert.True(schedule.ShouldSend(announced with { Earliest = 140 }, some));
        Assert.False(schedule.ShouldSend(announced with { Earliest = 0 }, some));   // more than announced

        schedule.MarkSent(announced with { Latest = 1_032 }, 5);
        Assert.False(schedule.ShouldSend(announced with { Latest = 1_032 }, long_));
        Assert.Equal(5, schedule.SentAt);
    }

    [Theory]
    [InlineData(new string[0], null)]
    [InlineData(new[] { "eth/68" }, null)]
    [InlineData(new[] { "eth/69" }, 0x10)]
    [InlineData(new[] { "snap/1", "eth/68", "eth/69" }, 0x10)]
    [InlineData(new[] { "snap/1", "eth/69", "abc/1" }, 0x15)]
    [InlineData(new[] { "snap/1", "eth/69", "eth/70" }, null)]   // the higher version is negotiated
    public void Message_id_offset_follows_from_shared_capabilities(string[] theirs, int? expected)
    {
        Dictionary<Capability, int> ours = new()
        {
            [new Capability("snap", 1)] = 8,
            [new Capability("eth", 69)] = 18,
            [new Capability("eth", 70)] = 18,
            [new Capability("abc", 1)] = 5,
        };
        string[][] parts = [.. theirs.Select(static text => text.Split('/'))];
        Capability[] read = [.. parts.Select(static part => new Capability(part[0], uint.Parse(part[1], null)))];
        Assert.Equal(expected, Capabilities.FirstIdOf(new Capability("eth", 69), ours, read));
        if (expected == 0x10 && theirs.Length == 3)
            Assert.Equal(0x22, Capabilities.FirstIdOf(new Capability("snap", 1), ours, read));
    }

    private static Hash32 Node(int number)
    {
        byte[] id = new byte[Hash32.Size];
        BitConverter.TryWriteBytes(id, number + 1);
        return new Hash32(id);
    }

    private static OccupiedSlot Place(
        int number, bool isInbound = true, bool isBehind = false, TimeSpan idle = default, uint host = 0) =>
        new(Node(number), isInbound, isBehind, idle, host);
}
