using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery.Table;

/// <summary>Iterative Kademlia lookup of the nodes closest to an ID (discv5-theory, "Lookup"). Not thread-safe.</summary>
/// <remarks>
/// <code>
/// known nodes ─► query the 3 closest ─► they return closer ones ─► repeat until the 16 closest have responded
/// </code>
/// </remarks>
internal sealed class Lookup
{
    /// <summary>Number of nodes to find.</summary>
    public const int Width = 16;

    private const int InFlightMax = 3;

    /// <summary>Maximum number of nodes queried per lookup, because an attacker could return ever closer nodes.</summary>
    private const int QueriedMax = 64;

    /// <summary>Number of adjacent distances requested from each node, because a single distance is often empty.</summary>
    private const int DistanceCount = 3;

    /// <summary>Number of queries with which a sampling lookup approaches its target: two hops.</summary>
    private const int ApproachQueries = 2 * InFlightMax;

    private readonly Hash32 _target;
    private readonly SortedList<NodeDistance, Candidate> _candidates = [];   // bounded by the initial nodes and the responses
    private int _queried;
    private int _inFlight;

    public Lookup(Hash32 target, IEnumerable<NodeContact> start)
    {
        _target = target;
        foreach (NodeContact node in start) Add(node);
    }

    /// <summary>
    /// True to collect many different records instead of the closest ones. The nodes near a target all return the same
    /// neighbors, whereas their farthest buckets differ.
    /// </summary>
    public bool IsSampling { get; init; }

    public bool IsDone => _inFlight == 0 && (_queried == QueriedMax || !Waiting.Any());

    private IEnumerable<Candidate> Waiting => _candidates.Values
        .Where(static c => c.State != CandidateState.Failed).Take(Width).Where(static c => c.State == CandidateState.Waiting);

    public void Add(NodeContact node) =>
        _candidates.TryAdd(NodeDistance.Between(node.Key.Id, _target), new Candidate(node));

    /// <summary>Returns the next node to query, or null.</summary>
    public NodeContact? TakeNext(Func<Hash32, bool> canRequest)
    {
        if (_inFlight == InFlightMax || _queried == QueriedMax) return null;
        if (Waiting.FirstOrDefault(c => canRequest(c.Node.Key.Id)) is not { } next) return null;
        next.State = CandidateState.Requested;
        _queried++;
        _inFlight++;
        return next.Node;
    }

    /// <summary>Records that a queried node responded or timed out.</summary>
    public void End(Hash32 node, bool hasResponse)
    {
        if (!_candidates.TryGetValue(NodeDistance.Between(node, _target), out Candidate? candidate)) return;
        if (candidate.State != CandidateState.Requested) return;
        candidate.State = hasResponse ? CandidateState.Answered : CandidateState.Failed;
        _inFlight--;
    }

    /// <summary>Returns the distances to request from a node, the most useful first.</summary>
    public int[] DistancesFrom(Hash32 node)
    {
        int best = IsSampling && _queried > ApproachQueries ? NodeDistance.BitsMax : NodeDistance.Between(node, _target).Bits;
        int first = Math.Clamp(best - DistanceCount / 2, 1, NodeDistance.BitsMax + 1 - DistanceCount);
        return [.. Enumerable.Range(first, DistanceCount).OrderBy(distance => Math.Abs(distance - best))];
    }

    private enum CandidateState : byte
    {
        Waiting = 0,
        Requested,
        Answered,
        Failed,
    }

    private sealed class Candidate(NodeContact node)
    {
        public NodeContact Node => node;

        public CandidateState State { get; set; }
    }
}
