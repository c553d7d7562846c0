using System.Runtime.CompilerServices;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Fetching;
using OpSync.SiloKit;
using OpSync.Sync.Peers;
using Xunit;

namespace OpSync.Grains.Tests.Fetching;

/// <summary>Consecutive heights in one request. Each keeps its own outcome, timing and cancellation.</summary>
public sealed class SpanFetchTests
{
    private const ulong First = 1, Last = 120;

    [Fact]
    public async Task Consecutive_heights_share_a_request_and_are_counted_individually()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(Giving("peer", _ => null));

        RangeReport ended = await world.EndAsync(await world.PostAsync(First, Last));

        Assert.Equal((RangeState.Complete, Last), (ended.State, ended.Stored));
        await world.AssertHoldsAsync(First, Last);
        Assert.NotEmpty(world.ScriptedPeers.Spans);
        Assert.Empty(world.ScriptedPeers.AskedTwice());
        Assert.Equal((long)Last, await UntilToldAsync(world, "peer", r => r.Ok, (long)Last));
        await AssertNothingOpenAsync(world, "peer");
    }

    [Fact]
    public async Task Missing_block_of_a_span_is_the_only_one_reported_as_not_found()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ScriptedPeer lacking = ScriptedPeer.Lacking("lacking", static n => n == 60);
        lacking.Spans = static n => n == 60 ? SpanPart.Of(BulkCode.Success, BulkEnd.NotFound) : null;
        await world.AddAsync(lacking);
        string range = await world.PostAsync(First, Last);
        await world.UntilAsync(range, static r => r is { Stored: 60, Quarantined: 59 });
        await world.AddAsync(ScriptedPeer.Honest("honest"));

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);

        await UntilToldAsync(world, "lacking", r => r.NotFound, 1);
        await UntilToldAsync(world, "lacking", r => r.Ok, (long)Last - 1);
        PeerReport reported = await world.Peer("lacking").GetReport();
        Assert.Equal((0, 0, 0, (long)Last - 1), (reported.Failed, reported.Malformed, reported.Timeouts, reported.Ok));
        Assert.Equal([60UL], world.ScriptedPeers.AskedOf("honest").Select(a => a.Number));
        await AssertNothingOpenAsync(world, "lacking");
    }

    [Fact]
    public async Task Broken_span_stream_counts_as_one_peer_failure_and_the_range_still_completes()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        int left = 1;
        await world.AddAsync(
            Giving("torn", _ => Interlocked.Decrement(ref left) == -1 ? SpanPart.EndAll(FetchOutcome.Failed) : null));
        string range = await world.PostAsync(First, Last);

        // The second peer joins after the failure, or it could serve the whole range first.
        await UntilToldAsync(world, "torn", r => r.Failed, 1);
        await world.AddAsync(ScriptedPeer.Honest("honest"));

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        PeerReport reported = await world.Peer("torn").GetReport();
        Assert.Equal(1, reported.Failed);
        Assert.Equal((0, 0, 0), (reported.Malformed, reported.Timeouts, reported.Rejected));
        await AssertNothingOpenAsync(world, "torn");
    }

    [Fact]
    public async Task Malformed_response_is_penalized_once_regardless_of_its_block_count()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        await world.AddAsync(Giving("lying", static _ => SpanPart.Malformed));
        string range = await world.PostAsync(First, Last);
        await UntilToldAsync(world, "lying", r => r.Malformed, 1);
        await world.AddAsync(ScriptedPeer.Honest("honest"));

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);

        // Each request that was in flight before the first failure is penalized separately.
        int spans = world.ScriptedPeers.Spans.Length;
        Assert.Equal(spans, await UntilToldAsync(world, "lying", r => r.Malformed, spans));
        await AssertNothingOpenAsync(world, "lying");
    }

    [Fact]
    public async Task Canceling_a_block_of_a_span_ends_only_that_block_and_the_last_one_ends_the_stream()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        HeldSource source = new();
        PeerRequestSender asker = world.Service<PeerRequestSender>();
        RangeKey range = new(TestChain.Id, "some", 1);
        asker.Start(source, range, Items(10, 3), ReplyTimeout.Longest, CancellationToken.None);
        await SiloWorld.UntilAsync(() => Task.FromResult(source.IsAsked), "No request was sent.");

        asker.Cancel(source.Key, range, [11]);
        Assert.Equal((2, false), (source.Open, source.IsEnded));
        asker.Cancel(source.Key, range, [11, 12]);
        Assert.Equal((1, false), (source.Open, source.IsEnded));
        asker.Cancel(source.Key, range, [10]);

        await SiloWorld.UntilAsync(() => Task.FromResult(source.IsEnded), "The stream did not end.");
        Assert.Equal(0, source.Open);
        await world.BudgetReturnsAsync();
    }

    [Fact]
    public async Task Timed_out_span_stream_stays_open_only_if_the_peer_has_a_free_late_response_slot()
    {
        await using SiloWorld world = await SiloWorld.StartAsync(new WorldOptions { RepliesTimeOut = true });
        HeldSource patient = new() { LatePlaces = 1 }, strict = new();
        PeerRequestSender asker = world.Service<PeerRequestSender>();
        ReplyTimeout soon = new(TimeSpan.FromMilliseconds(1), 1e9);
        RangeKey range = new(TestChain.Id, "some", 1);
        asker.Start(patient, range, Items(10, 3), soon, CancellationToken.None);
        asker.Start(strict, range, Items(20, 3), soon, CancellationToken.None);

        await SiloWorld.UntilAsync(
            () => Task.FromResult(patient.Open + strict.Open == 0 && strict.IsEnded), "Nothing timed out.");
        Assert.Equal((false, 0), (patient.IsEnded, patient.LatePlaces));

        patient.Answer();
        await SiloWorld.UntilAsync(
            () => Task.FromResult(patient is { IsEnded: true, LatePlaces: 1 }), "The late stream does not end.");
        Assert.Equal(0, patient.Open);
    }

    [Fact]
    public async Task Exchange_waits_for_a_free_stream_unless_it_is_urgent_or_for_the_fleet_and_a_canceled_one_takes_none()
    {
        await using SiloWorld world = await SiloWorld.StartAsync();
        ExchangeSlots slots = new(shared: 1, forFleet: 1);
        HeldSource[] sources = [.. Enumerable.Range(0, 5).Select(_ => new HeldSource { ExchangeSlots = slots })];
        PeerRequestSender sender = world.Service<PeerRequestSender>();
        RangeKey range = new(TestChain.Id, "some", 1);
        Start(0, Items(10, 3));
        await SiloWorld.UntilAsync(() => Task.FromResult(sources[0].IsAsked), "No request was sent.");

        Start(1, Items(20, 3));
        Start(2, Items(30, 3));
        Start(3, [Items(40, 1)[0] with { Urgent = true }]);
        Start(4, [Items(50, 1)[0] with { Priority = RangePriority.Fleet }]);
        await SiloWorld.UntilAsync(() => Task.FromResult(sources[3].IsAsked && sources[4].IsAsked), "An urgent request waits.");
        Assert.Equal((false, false), (sources[1].IsAsked, sources[2].IsAsked));
        sender.Cancel(sources[1].Key, range, [20, 21, 22]);
        sender.Cancel(sources[0].Key, range, [10, 11, 12]);

        await SiloWorld.UntilAsync(() => Task.FromResult(sources[2].IsAsked), "The stream was not passed on.");
        sender.Cancel(sources[2].Key, range, [30, 31, 32]);
        sender.Cancel(sources[3].Key, range, [40]);
        sender.Cancel(sources[4].Key, range, [50]);
        await world.BudgetReturnsAsync();
        Assert.False(sources[1].IsAsked);

        void Start(int index, BlockRequest[] items) =>
            sender.Start(sources[index], range, items, ReplyTimeout.Longest, CancellationToken.None);
    }

    private static ScriptedPeer Giving(string id, Func<ulong, SpanPart?> spans)
    {
        ScriptedPeer peer = ScriptedPeer.Honest(id);
        peer.Spans = spans;
        return peer;
    }

    private static BlockRequest[] Items(ulong first, int count) =>
    [
        .. Enumerable.Range(0, count)
            .Select(i => new BlockRequest(first + (ulong)i, first + (ulong)i, Urgent: false, SizeExpected: 1_000))
    ];

    private static async Task<long> UntilToldAsync(SiloWorld world, string peer, Func<PeerReport, long> value, long expected)
    {
        long reported = 0;
        await SiloWorld.UntilAsync(
            async () => (reported = value(await world.Peer(peer).GetReport())) >= expected,
            () => $"{peer} received {reported}, not {expected}.");
        return reported;
    }

    private static async Task AssertNothingOpenAsync(SiloWorld world, string peer)
    {
        await SiloWorld.UntilAsync(
            () => Task.FromResult(world.ScriptedPeers.Find(new PeerKey(peer))!.Open == 0), "Requests stay open.");
        await world.BudgetReturnsAsync();
    }

    /// <summary>A data source that withholds its single response until it is released.</summary>
    private sealed class HeldSource : IFetchSource
    {
        private readonly TaskCompletionSource _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _open = 3;
        private int _places;
        private int _ended;
        private int _asked;

        public bool IsAsked => Volatile.Read(ref _asked) > 0;

        public PeerKey Key { get; } = new(Guid.NewGuid().ToString());

        public ExchangeSlots? ExchangeSlots { get; init; }

        public int Open => Volatile.Read(ref _open);

        public bool IsEnded => Volatile.Read(ref _ended) > 0;

        public int LatePlaces { get => Volatile.Read(ref _places); init => _places = value; }

        public void Answer() => _answer.TrySetResult();

        public Task<PeerResponse> QueryAsync(
            ChainSpec chain, PeerRequest question, ReadReservation room, CancellationToken cancellationToken) =>
            Task.FromResult(new PeerResponse(FetchOutcome.Unsupported));

        public CancellationToken TokenOf(RangeKey range) => CancellationToken.None;

        public async IAsyncEnumerable<SpanPart> Request(
            RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
            [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            Volatile.Write(ref _asked, 1);
            try
            {
                await Task.WhenAny(_answer.Task, Task.Delay(Timeout.Infinite, cancellationToken));
                for (ulong number = first; _answer.Task.IsCompleted && number < first + (ulong)count; number++)
                {
                    byte[] wire = [.. TestChain.Right.WireAt(number)];
                    yield return new SpanPart(new PooledResponse(wire, wire.Length, isPooled: false), default, default);
                }

                yield return SpanPart.EndAll(FetchOutcome.OurFault);
            }
            finally
            {
                Interlocked.Increment(ref _ended);
            }
        }

        public void Count(int change) => Interlocked.Add(ref _open, change);

        public bool TryBeginLate()
        {
            if (Interlocked.Decrement(ref _places) >= 0) return true;
            Interlocked.Increment(ref _places);
            return false;
        }

        public void EndLate() => Interlocked.Increment(ref _places);
    }
}
