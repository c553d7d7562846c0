namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A topic that we subscribed to, or publish to.</summary>
internal sealed class RouterTopic(string name)
{
    public string Name => name;

    /// <summary>Otherwise we only publish to it.</summary>
    public bool IsSubscribed { get; set; }

    /// <summary>Connected peers that subscribed to it.</summary>
    public HashSet<RouterPeer> Subscribers { get; } = [];

    /// <summary>The peers that get every message and send us theirs. Else those that get what we publish (fanout).</summary>
    public HashSet<RouterPeer> Mesh { get; } = [];

    /// <summary>When we published last without a subscription.</summary>
    public TimeSpan PublishedAt { get; set; }

    /// <summary>When the last valid message arrived.</summary>
    public TimeSpan AcceptedAt { get; set; }

    /// <summary>Returns the recipients of a message: the mesh and all floodsub subscribers.</summary>
    public IEnumerable<RouterPeer> Receivers() =>
        Mesh.Concat(Subscribers.Where(p => p.Version == GossipVersion.Floodsub && !Mesh.Contains(p)));

    /// <summary>The peer is no subscriber any more.</summary>
    public void Remove(RouterPeer peer)
    {
        Subscribers.Remove(peer);
        Mesh.Remove(peer);
    }
}
