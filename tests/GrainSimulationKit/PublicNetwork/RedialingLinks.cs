using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Silo.Fetching;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.GrainSimulationKit.PublicNetwork;

/// <summary>Keeps the peers that have a grain connected, with the backoff and the fencing of the production links.</summary>
internal sealed class RedialingLinks(NetworkWorld world) : IPeerLinks
{
    private static readonly PeerLinkOptions Options = new();

    private readonly PeerEpochs _epochs = new();
    private readonly HashSet<string> _linked = [];
    private readonly HashSet<string> _redialing = [];

    public bool Has(string id) => _linked.Contains(id);

    public long GetEpoch(PeerKey peer) => _epochs.Get(peer);

    public void Connect(PeerKey peer, IReadOnlyList<string> addresses, long epoch)
    {
        if (!_epochs.Observe(peer, epoch)) return;
        _linked.Add(peer.Value);
        Report(peer.Value);
    }

    /// <summary>Reports a connection's state to the peer's grain, and redials if it is closed.</summary>
    public void Report(string id)
    {
        if (!Has(id)) return;
        LinkState state = new(world.Swarm.IsConnected(id), "", true, [], "");
        _ = world.Silo.Grains.GetPeer(id).LinkChanged(state, GetEpoch(new PeerKey(id)));
        if (_redialing.Add(id)) Redial(id, Options.RedialFirst);
    }

    public void Release(PeerKey peer, long epoch) => _linked.Remove(peer.Value);

    public IReadOnlyList<string> Block(PeerKey peer, DateTimeOffset? until, IReadOnlyList<string> knownFrom)
    {
        _linked.Remove(peer.Value);
        world.Swarm.Disconnect(peer.Value);
        return [];
    }

    public void Unblock(PeerKey peer)
    {
    }

    public bool IsGone(PeerKey peer) => true;

    public int CountOpen(PeerKey peer) => 0;

    public void Fetch(PeerKey peer, RangeKey range, IReadOnlyList<BlockRequest> items, ReplyTimeout timeout, long epoch) =>
        throw new NotSupportedException();

    public void Cancel(PeerKey peer, RangeKey range) => throw new NotSupportedException();

    public void Cancel(PeerKey peer, RangeKey range, IReadOnlyList<ulong> requestIds) => throw new NotSupportedException();

    private void Redial(string id, TimeSpan backoff)
    {
        TimeSpan next = new Backoff(Options.RedialFirst, Options.RedialMax).Next(backoff);
        if (!Has(id) || world.Swarm.IsConnected(id)) _redialing.Remove(id);
        else world.Swarm.Dial(id, () => world.Scheduler.After(backoff, () => Redial(id, next)));
    }
}
