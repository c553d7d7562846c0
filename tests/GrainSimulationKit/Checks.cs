using System.Reflection;
using System.Runtime.CompilerServices;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>Invariants that are checked on every grain call and after range steps.</summary>
internal sealed class Checks(GrainWorld world)
{
    /// <summary>
    /// Lowest allowed score of an honest peer: the maximum effect of timeouts and failed responses (docs/internals/adr/0003).
    /// </summary>
    public const double HonestScoreMin = -9;

    /// <summary>The branches that an anchor may be on.</summary>
    private static readonly ulong[] s_forks = [0, SimChain.Next, 1, 2, 3, 4, 5];

    private static FieldInfo? s_runner;

    private readonly Dictionary<GrainId, Ordered> _ranges = [];
    private bool _hasFalseAnchor;   // a non-canonical finalized anchor, which gets honest peers penalized
    private long _steps;

    /// <summary>Time that each height spent at the cursor, for ranges that had more to link.</summary>
    public List<TimeSpan> CursorWaits { get; } = [];

    /// <summary>Whether <see cref="CursorWaits"/> is recorded.</summary>
    public bool KeepsCursorWaits { get; init; }

    public static void Require(bool holds, [InterpolatedStringHandlerArgument("holds")] Complaint complaint)
    {
        if (!holds) throw new SimulationException(complaint.ToString());
    }

    public void OnSent(SimCall call)
    {
        GrainId from = call.From!.Value;
        switch (call.Arguments)
        {
            case [StartRangeRequest order]: OnOrdered(call.Target, order); break;
            case [PromoteRequest order]: OnPromoted(_ranges[from], new((ulong)call.Target.GetIntegerKey(), order.Hash)); break;
            case [HashMismatchReport charge]: OnCharged(_ranges[from], world.Record($"{call.Target.Key}"), charge); break;
            case [FetchBatch order]: OnAsked(_ranges[from], order); break;
            case [PeerAvailabilityUpdate notice]: OnNotice(from, notice); break;
            case [RangeStateChange move]: world.Poster.OnEnded(move.RangeId, move.State); break;
            case [true] when call.Method.Name == nameof(ISyncRangeGrain.Pause): _ranges[call.Target].WasPaused = true; break;
        }
    }

    public void OnRan(Grain grain)
    {
        if (grain is not ISyncRangeGrain || (++_steps % 16 != 0 && !KeepsCursorWaits)) return;
        if (StatusOf(grain) is not { } status) return;
        Ordered range = _ranges[grain.GetGrainId()];
        if (KeepsCursorWaits) NoteCursor(range, status.Cursor);
        RangeSyncOptions options = world.Plan.RangeOptions;
        long accounted = status.QuarantinedBytes + status.InFlightBytes;
        Require(accounted <= options.WindowBytesMax + ByteBudget.Reserve, $"{range} accounts for {accounted} bytes");

        // Abandoned requests count until they expire. The margin is the scheduler's own limit for the smallest window.
        Require(status.InFlight <= options.WindowBlocksMax + 72, $"{range} has {status.InFlight} requests open");
        Require(status.Missing.Count <= 16, $"{range} lists {status.Missing.Count} heights");
        if (_steps % (16 * (long)(1 + (status.Stored / 32))) != 0) return;   // counting is expensive
        SimStore store = world.StoreOf(range.Chain.Id);
        ulong durable = 0;
        for (ulong number = range.Order.Last + 1; number-- > range.Order.First && durable < status.Stored;)
        {
            if (range.Forks.Exists(f => store.Has(range.Chain.Hash(number, f)))) durable++;
        }

        Require(status.Stored <= durable, $"{range} counts {status.Stored} blocks as stored, {durable} are");
    }

    /// <summary>
    /// Reads the range's internal status, which has more detail than its report. Null while the range is not running.
    /// </summary>
    public static RangeStatus? StatusOf(Grain range)
    {
        s_runner ??= range.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
            .Single(static f => f.FieldType == typeof(RangeRunner));
        return ((RangeRunner?)s_runner.GetValue(range))?.Status;
    }

    private void OnOrdered(GrainId grain, StartRangeRequest order)
    {
        if (!_ranges.TryGetValue(grain, out Ordered? range))
        {
            ulong chain = ulong.Parse($"{grain.Key}".Split('/')[0], null);
            _ranges.Add(grain, range = new Ordered(grain, world.Plan.Chain(chain), order));
        }
        else if (range.Order.Anchor == order.Anchor)
        {
            return;
        }

        // Work for a previous anchor may still be in flight.
        (range.Order, range.Top) = (order, Math.Max(range.Top, order.Anchor.Number));
        range.Forks.AddRange(s_forks.Where(f => range.Chain.IdAt(order.Anchor.Number, f) == order.Anchor).Take(1));
        _hasFalseAnchor |= order.AnchorRank == TrustRank.Finalized && range.Forks is not [0];
    }

    private static void OnPromoted(Ordered range, BlockId block)
    {
        Require(range.Has(block), $"{range} promotes {block}, which is not on the chain of its anchor");
        Require(range.Wants(block.Number), $"{range} promotes {block.Number}, which it does not want");
    }

    private void OnCharged(Ordered range, PeerRecord peer, HashMismatchReport charge)
    {
        string name = peer.Plan.Name;
        world.Trace.Add(world.Scheduler.Now, "charge", name, charge.Sent.Number);
        if (charge.Rank == TrustRank.Finalized) peer.Charges++;
        Require(charge.Rank > TrustRank.Caller, $"{range} charges {name} on the word of a caller");
        bool isTrusted = range.Has(new BlockId(charge.Sent.Number, charge.Trusted)) || charge.Trusted == range.Order.Anchor.Hash;
        Require(isTrusted, $"{range} charges by a wrong hash at {charge.Sent.Number}");

        // Under a non-canonical anchor, honest peers appear malicious.
        bool isLeft = world.Branch != 0 && range.Top >= range.Chain.Leaves;
        if (range.Forks is [0] && !isLeft)
            Require(peer.Lies.Contains(charge.Sent), $"{range} charges {name} for {charge.Sent}, which it did not send");
    }

    private void OnAsked(Ordered range, FetchBatch order)
    {
        Require(order.Items.Length <= RequestOptions.BatchItemsMax, $"{range} asks for {order.Items.Length} blocks at once");
        foreach (BlockRequest item in order.Items)
            Require(range.Wants(item.Number), $"{range} asks for {item.Number}, which it does not want");
        bool isPaused = range.WasPaused && world.Silo.Peek(range.Id) is { } grain && StatusOf(grain)?.Stall == StallReason.Paused;
        Require(!isPaused, $"{range} asks while it is paused");
    }

    /// <summary>Checks a peer's score and ban status each time its grain reports a change.</summary>
    private void OnNotice(GrainId from, PeerAvailabilityUpdate notice)
    {
        PeerRecord peer = world.Record(notice.PeerId);
        if (peer.Plan.IsLiar || peer.Lies.Count > 0 || _hasFalseAnchor || world.Silo.Peek(from) is not IPeerGrain grain) return;
        PeerReport report = grain.GetReport().GetAwaiter().GetResult();
        Require(report.BannedUntil is null || report.Blocked, $"{notice.PeerId} is banned and never lied");
        Require(report.Score >= HonestScoreMin, $"{notice.PeerId} never lied and has the score {report.Score}");
    }

    private void NoteCursor(Ordered range, ulong? cursor)
    {
        TimeSpan now = world.Scheduler.Now;
        (ulong? last, TimeSpan since) = range.Cursor;
        if (cursor == last) return;
        range.Cursor = (cursor, now);
        if (last is not { } from) return;
        CursorWaits.Add(now - since);

        // Heights that were linked in the same step did not wait.
        ulong linked = from - (cursor ?? (range.Order.First - 1));
        for (ulong i = 1; i < linked; i++) CursorWaits.Add(TimeSpan.Zero);
    }

    /// <summary>What the chain grain has requested of a range.</summary>
    private sealed class Ordered(GrainId id, SimChain chain, StartRangeRequest order)
    {
        public GrainId Id => id;

        public SimChain Chain => chain;

        public StartRangeRequest Order { get; set; } = order;

        /// <summary>The highest of its anchors.</summary>
        public ulong Top { get; set; }

        /// <summary>The forks of its anchors.</summary>
        public List<ulong> Forks { get; } = [];

        public bool WasPaused { get; set; }

        public (ulong? Number, TimeSpan Since) Cursor { get; set; }

        public bool Wants(ulong number) => number >= Order.First && number <= Top;

        public bool Has(BlockId block) => Forks.Exists(f => chain.Hash(block.Number, f) == block.Hash);

        public override string ToString() => $"{id.Key}";
    }

    /// <summary>Text that is only built when a check fails.</summary>
    [InterpolatedStringHandler]
    public ref struct Complaint
    {
        private DefaultInterpolatedStringHandler _text;

        public Complaint(int literalLength, int formattedCount, bool holds, out bool isNeeded)
        {
            isNeeded = !holds;
            if (isNeeded)
                _text = new DefaultInterpolatedStringHandler(
                    literalLength, formattedCount, System.Globalization.CultureInfo.InvariantCulture);
        }

        public void AppendLiteral(string value) => _text.AppendLiteral(value);

        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

        public override string ToString() => _text.ToStringAndClear();
    }
}
