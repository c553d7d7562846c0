using System.Collections.Concurrent;

namespace OpSync.SiloKit;

/// <summary>A request as received by a peer.</summary>
internal readonly record struct Asked(string Peer, RangeKey Range, ulong Number);

/// <summary>The scripted peers and the requests they received. Survives silo restarts.</summary>
internal sealed class ScriptedPeers
{
    private readonly ConcurrentDictionary<string, ScriptedPeer> _peers = new();
    private readonly ConcurrentQueue<Asked> _asked = new();
    private readonly ConcurrentQueue<(string Peer, ulong First, int Count)> _spans = new();
    private readonly ConcurrentQueue<(string Peer, string What)> _links = new();
    private readonly ConcurrentQueue<(string Peer, ulong Number)> _byHash = new();

    /// <summary>The state that every peer serves; null if they serve only blocks.</summary>
    public ScriptedPeerStates? States { get; set; }

    /// <summary>All requests so far, in order.</summary>
    public Asked[] Log => [.. _asked];

    /// <summary>Span requests so far: peer, first height and count.</summary>
    public (string Peer, ulong First, int Count)[] Spans => [.. _spans];

    /// <summary>Connects and disconnects so far, in order.</summary>
    public (string Peer, string What)[] Links => [.. _links];

    /// <summary>Blocks served by hash so far.</summary>
    public (string Peer, ulong Number)[] ByHash => [.. _byHash];

    public void NoteByHash(string peer, ulong number) => _byHash.Enqueue((peer, number));

    public void Add(ScriptedPeer peer) => _peers[peer.Id] = peer;

    public ScriptedPeer? Find(PeerKey peer) => _peers.GetValueOrDefault(peer.Value);

    public void NoteAsk(Asked asked) => _asked.Enqueue(asked);

    public void NoteSpan(string peer, ulong first, int count) => _spans.Enqueue((peer, first, count));

    public void NoteLink(PeerKey peer, string what) => _links.Enqueue((peer.Value, what));

    /// <summary>Returns the heights that were requested more than once, with the peer and range of each request.</summary>
    public string[] AskedTwice() =>
    [
        .. Log.GroupBy(a => a.Number).Where(g => g.Count() > 1).OrderBy(g => g.Key)
            .Select(
                g => $"{g.Key}: {string.Join(", ", g.Select(a => $"{a.Peer} by {a.Range.RangeId[^4..]}/{a.Range.Generation}"))}"),
    ];

    public IEnumerable<Asked> AskedOf(string peer) => Log.Where(a => a.Peer == peer);
}
