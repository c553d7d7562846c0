using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.GrainSimulationKit;

/// <summary>
/// Computes the time needed by an ideal scheduler, which learns each peer's honesty, latency and speed from its first responses.
/// </summary>
/// <remarks>
/// The ideal scheduler assigns heights from the top down and sends no duplicate requests. Initially it queries all peers equally,
/// up to the in-flight limit for a new peer. It retries a failed request on another peer after an error response, after
/// <see cref="DeadAfter"/> without a response, or, for a block that does not link, once all higher blocks have arrived. After
/// that it always picks the honest peer that will deliver first. It is subject to the real limits: server and local rate limits,
/// the in-flight window (small at first, growing by one per response), round trips, bandwidth, the range window, and local
/// processing time. Block sizes, missing heights and slow responses are not known in advance.
/// </remarks>
internal static class IdealSchedule
{
    /// <summary>
    /// Time from the last byte of a response to the next request: verification, report batching and grain calls.
    /// </summary>
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(4);

    /// <summary>
    /// Time without a response after which an unknown peer counts as dead: the initial timeout in RFC 6298, section 2.1.
    /// </summary>
    private static readonly TimeSpan DeadAfter = TimeSpan.FromSeconds(1);

    /// <summary>
    /// One-time cost of distinguishing slow peers from dead ones. Applies if any peer is dishonest or unusually slow.
    /// </summary>
    private static readonly TimeSpan FoundOut = DeadAfter;

    /// <summary>
    /// Bandwidth in bytes per second below which a peer is unusually slow: a few large blocks take longer than
    /// <see cref="DeadAfter"/>.
    /// </summary>
    private const double LineUsual = 2e6;

    /// <summary>
    /// Extra round trips for a very slow response: one until it is overdue and one for the retry. The retry displaces no other
    /// request.
    /// </summary>
    private const int OverdueTrips = 2;

    /// <summary>
    /// Returns whether an ideal time is defined: nothing fails locally and honest peers stay connected. The cost of lost messages
    /// and restarts is random.
    /// </summary>
    public static bool IsDefined(WorldPlan plan) =>
        plan.Loss == 0 && plan.Disturbances.Count == 0 && plan.Peers.All(p => !p.IsHonest || p.Up == TimeSpan.Zero);

    /// <summary>Returns the ideal duration of a plan.</summary>
    public static TimeSpan Of(WorldPlan plan)
    {
        Server[] honest = [.. plan.Peers.Where(p => p.IsHonest && p.SpeaksProtocol).Select(p => new Server(plan, p))];
        Server[] all = [.. honest, .. plan.Peers.Where(p => !p.IsHonest && p.SpeaksProtocol).Select(p => new Server(plan, p))];
        Queue<Server> unknown = new(Enumerable.Repeat(all, plan.PeerOptions.InFlightStart).SelectMany(wave => wave));
        HashSet<(ulong Chain, ulong Number)> seen = [];
        double last = 0;
        foreach (RangePlan range in plan.Ranges)
        {
            SimChain chain = plan.Chain(range.Chain);
            Pipe pipe = new(plan, range.PostAt.TotalSeconds);
            int expected = (int)Enumerable.Range((int)range.First, (int)(range.Top - range.First) + 1)
                .Average(n => chain.Size((ulong)n));
            for (ulong number = range.Top + 1; number-- > range.First;)
            {
                if (range.Rank != TrustRank.Caller && !seen.Add((range.Chain, number))) continue;
                int size = chain.Size(number);
                double from = pipe.EarliestFor(size);
                List<Server> servers = [.. honest.Where(s => s.Plan.Serves(range.Chain))];
                double done = unknown.TryDequeue(out Server? any) && any.Plan.Serves(range.Chain)
                    ? AskOne(any, servers, number, size, expected, from, pipe.Linked)
                    : Fetch(servers, number, size, expected, from);
                pipe.Add(size, done);
                last = Math.Max(last, done);
            }
        }

        return TimeSpan.FromSeconds(last) + plan.CommitTime + (all.Any(s => s.IsFoundOut) ? FoundOut : TimeSpan.Zero);
    }

    /// <summary>Requests a block from the peer that will deliver first.</summary>
    private static double Fetch(List<Server> servers, ulong number, int size, int expected, double from) =>
        servers.MinBy(s => s.DoneAt(from, expected, out _)) is { } best
            ? AskOne(best, servers, number, size, expected, from, from)
            : from;

    /// <summary>Requests a block from one peer, and from others if that fails.</summary>
    private static double AskOne(
        Server server, List<Server> servers, ulong number, int size, int expected, double from, double linked)
    {
        if (server.Gives(number)) return server.Ask(from, size);
        servers.Remove(server);
        return Fetch(servers, number, size, expected, server.Fail(from, linked));
    }

    /// <summary>One peer, which serves requests in call order.</summary>
    private sealed class Server
    {
        private readonly List<double> _done = [];
        private readonly double _roundTrip;
        private readonly double _rate;
        private readonly int _start;
        private readonly int _max;
        private readonly int _burst;
        private double _tokens;
        private double _tokensAt;
        private double _lineFree;
        private double _slow = 0.5;

        public Server(WorldPlan world, PeerPlan plan)
        {
            Plan = plan;
            PeerPolicyOptions options = world.PeerOptions;
            _roundTrip = ((2 * plan.Latency * (1 + (plan.Jitter / 2))) + StepTime).TotalSeconds;
            _rate = Math.Min(
                options.Rate, Math.Min(plan.Limits.PeerRate, Math.Max(0.1, plan.Limits.TotalRate - plan.Background)));
            _tokens = _burst = Math.Min(options.Burst, plan.Limits.PeerBurst);
            (_start, _max) = (options.InFlightStart, options.InFlightMax);
        }

        public PeerPlan Plan { get; }

        public bool IsFoundOut => !Plan.IsHonest || Plan.SlowShare > 0 || Plan.BytesPerSecond < LineUsual;

        /// <summary>
        /// Returns whether the peer serves the correct block. For peers that have every nth block, the height is hashed first,
        /// because the request order would otherwise match or miss the pattern entirely.
        /// </summary>
        public bool Gives(ulong number) => Plan.Manner switch
        {
            PeerBehavior.Honest => number >= Plan.HoldsFrom && number <= Plan.HoldsTo && !Plan.Lacks(Mix(number)),
            PeerBehavior.Failing or PeerBehavior.Junk or PeerBehavior.HalfFork => number % 2 == 0,
            _ => false,
        };

        private static ulong Mix(ulong number)
        {
            number = (number ^ (number >> 30)) * 0xBF58476D1CE4E5B9;
            number = (number ^ (number >> 27)) * 0x94D049BB133111EB;
            return number ^ (number >> 31);
        }

        /// <summary>Returns when a response would arrive.</summary>
        public double DoneAt(double from, int size, out double sent)
        {
            sent = Math.Max(from, SlotAt());
            double tokens = Math.Min(_burst, _tokens + (Math.Max(0, sent - _tokensAt) * _rate));
            if (tokens < 1) sent = Math.Max(sent, _tokensAt) + ((1 - tokens) / _rate);
            return Math.Max(sent + _roundTrip, _lineFree) + (size / Plan.BytesPerSecond);
        }

        /// <summary>Sends a request.</summary>
        /// <returns>The arrival time of the response.</returns>
        public double Ask(double from, int size)
        {
            double done = DoneAt(from, size, out double sent);
            _tokens = Math.Min(_burst, _tokens + (Math.Max(0, sent - _tokensAt) * _rate)) - 1;
            _tokensAt = Math.Max(_tokensAt, sent);
            _lineFree = done;
            _done.Add(done);
            _slow += Plan.SlowShare;
            if (_slow < 1) return done;
            _slow--;
            return done + (OverdueTrips * _roundTrip);
        }

        /// <summary>Sends a request that fails.</summary>
        /// <param name="from">Earliest send time.</param>
        /// <param name="linked">Time at which all higher blocks have arrived.</param>
        /// <returns>The time at which the failure is detected.</returns>
        public double Fail(double from, double linked) => Plan.Manner switch
        {
            PeerBehavior.Silent or PeerBehavior.Trickling => from + DeadAfter.TotalSeconds,
            PeerBehavior.Garbage or PeerBehavior.Fork or PeerBehavior.HalfFork or PeerBehavior.NewerFork =>
                Math.Max(linked, Ask(from, 0)),
            _ => Ask(from, 0),
        };

        /// <summary>
        /// Returns when the next in-flight slot is free. Each response frees its slot and adds another, up to the maximum.
        /// </summary>
        private double SlotAt()
        {
            int asked = _done.Count;
            int answers = Math.Max((asked + 2 - _start) / 2, asked + 1 - _max);
            return answers <= 0 ? 0 : _done[answers - 1];
        }
    }

    /// <summary>The window of a range: what is fetched and not stored yet.</summary>
    private sealed class Pipe(WorldPlan plan, double from)
    {
        private readonly Queue<(int Size, double StoredAt)> _inside = new();
        private readonly long _bytesMax = Math.Min(plan.RangeOptions.WindowBytesMax, plan.Budget - ByteBudget.Reserve);
        private long _bytes;
        private double _free = from;

        /// <summary>Time at which all added blocks have arrived.</summary>
        public double Linked { get; private set; }

        public double EarliestFor(int size)
        {
            while (_inside.Count > 0 && (_inside.Count >= plan.RangeOptions.WindowBlocksMax || _bytes + size > _bytesMax))
            {
                (int freed, double storedAt) = _inside.Dequeue();
                _bytes -= freed;
                _free = Math.Max(_free, storedAt);
            }

            return _free;
        }

        public void Add(int size, double done)
        {
            Linked = Math.Max(Linked, done);
            _inside.Enqueue((size, Linked + plan.CommitTime.TotalSeconds));
            _bytes += size;
        }
    }
}
