namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Messages that peers announced and we asked for (gossipsub 1.1, "Spam Protection Measures").</summary>
/// <remarks>Bounded: one for each announcement that counts (<see cref="GossipsubOptions.IHavesMax"/>).</remarks>
internal sealed class GossipPromises(GossipsubOptions options)
{
    private readonly Dictionary<GossipId, Dictionary<RouterPeer, TimeSpan>> _open = [];

    public int Count => _open.Count;

    /// <summary>The peer is to send a message in time. An earlier promise of it stays.</summary>
    public void Add(GossipId message, RouterPeer peer, TimeSpan now)
    {
        if (!_open.TryGetValue(message, out Dictionary<RouterPeer, TimeSpan>? promises))
            _open.Add(message, promises = []);
        promises.TryAdd(peer, now + options.FollowUpTime);
    }

    /// <summary>The message has come, whoever sent it.</summary>
    public void Fulfill(GossipId message) => _open.Remove(message);

    /// <summary>Takes those that were not kept.</summary>
    public List<RouterPeer> TakeBroken(TimeSpan now)
    {
        List<RouterPeer> broken = [];
        foreach ((GossipId message, Dictionary<RouterPeer, TimeSpan> promises) in _open)
        {
            foreach ((RouterPeer peer, TimeSpan until) in promises)
            {
                if (until > now)
                    continue;
                promises.Remove(peer);
                broken.Add(peer);
            }
            if (promises.Count == 0)
                _open.Remove(message);
        }
        return broken;
    }
}
