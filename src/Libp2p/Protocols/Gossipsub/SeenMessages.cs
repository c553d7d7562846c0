namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A message that was seen, and what is known of it.</summary>
internal sealed class SeenMessage
{
    /// <summary>True if the message was rejected. Every peer that sends it is penalized.</summary>
    public bool IsInvalid { get; set; }

    /// <summary>True if the message passed validation.</summary>
    public bool IsAccepted { get; set; }

    /// <summary>The peers that sent it before validation completed, in arrival order. It is not forwarded to them.</summary>
    public List<RouterPeer> Senders { get; set; } = [];
}

/// <summary>Cache of recently seen messages.</summary>
internal sealed class SeenMessages(GossipsubOptions options)
{
    private readonly Dictionary<GossipId, SeenMessage> _byId = [];
    private readonly Queue<(GossipId Id, TimeSpan Until)> _ends = new();

    public int Count => _byId.Count;

    public SeenMessage? Find(GossipId id) => _byId.GetValueOrDefault(id);

    /// <summary>Remembers a message that is not known yet.</summary>
    public SeenMessage Add(GossipId id, TimeSpan now)
    {
        SeenMessage seen = new();
        _byId.Add(id, seen);
        _ends.Enqueue((id, now + options.SeenTime));
        if (_ends.Count > options.SeenMax)
            _byId.Remove(_ends.Dequeue().Id);
        return seen;
    }

    public void RemoveExpired(TimeSpan now)
    {
        while (_ends.TryPeek(out (GossipId Id, TimeSpan Until) oldest) && oldest.Until <= now)
            _byId.Remove(_ends.Dequeue().Id);
    }
}
