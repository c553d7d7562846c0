namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>
/// Tracks IWANT promises: messages that peers announced and we requested (gossipsub 1.1, "Spam Protection Measures").
/// </summary>
/// <remarks>Bounded to one per processed announcement (<see cref="GossipsubOptions.IHavesMax"/>).</remarks>
internal sealed class GossipPromises(GossipsubOptions options)
{
    private readonly Dictionary<GossipId, Dictionary<RouterPeer, TimeSpan>> _open = [];

    public int Count => _open.Count;

    /// <summary>Sets a deadline for the peer to deliver a message. Keeps an earlier deadline.</summary>
    public void Add(GossipId message, RouterPeer peer, TimeSpan now)
    {
        if (!_open.TryGetValue(message, out Dictionary<RouterPeer, TimeSpan>? promises))
            _open.Add(message, promises = []);
        promises.TryAdd(peer, now + options.FollowUpTime);
    }

    /// <summary>Clears all promises of a message, regardless of which peer delivered it.</summary>
    public void Fulfill(GossipId message) => _open.Remove(message);

    /// <summary>Removes expired promises and returns their peers.</summary>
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
