using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Caches the accepted messages of recent heartbeats to serve IWANT (gossipsub 1.0, "Message cache").</summary>
internal sealed class GossipHistory(GossipsubOptions options)
{
    private sealed record Entry(GossipFrame Message, long Heartbeat)
    {
        /// <summary>Number of times the message was sent to each peer on request.</summary>
        public Dictionary<PeerId, int> Sent { get; } = [];
    }

    private readonly Dictionary<GossipId, Entry> _byId = [];
    private readonly Queue<Entry> _entries = new();
    private long _heartbeat;

    public long Bytes { get; private set; }

    public int Count => _entries.Count;

    public void Add(GossipFrame message)
    {
        Entry entry = new(message, _heartbeat);
        if (!_byId.TryAdd(message.Id, entry))
            return;
        _entries.Enqueue(entry);
        Bytes += message.Bytes.Length;
        while (Bytes > options.HistoryBytesMax)
            DropOldest();
    }

    /// <summary>Returns a requested message, up to the retransmission limit per peer.</summary>
    public GossipFrame? Take(GossipId id, PeerId peer)
    {
        if (!_byId.TryGetValue(id, out Entry? entry))
            return null;
        int sent = entry.Sent.GetValueOrDefault(peer);
        if (sent >= options.RetransmissionsMax)
            return null;
        entry.Sent[peer] = sent + 1;
        return entry.Message;
    }

    /// <summary>Returns the IDs to announce from recent heartbeats, by topic.</summary>
    public Dictionary<string, List<GossipId>> Recent()
    {
        Dictionary<string, List<GossipId>> recent = [];
        foreach (Entry entry in _entries)
        {
            if (entry.Heartbeat <= _heartbeat - options.AnnouncedBeats)
                continue;
            if (!recent.TryGetValue(entry.Message.Topic, out List<GossipId>? ids))
                recent.Add(entry.Message.Topic, ids = []);
            ids.Add(entry.Message.Id);
        }
        return recent;
    }

    /// <summary>Advances one heartbeat and evicts expired messages.</summary>
    public void Heartbeat()
    {
        _heartbeat++;
        while (_entries.TryPeek(out Entry? oldest) && oldest.Heartbeat <= _heartbeat - options.HistoryBeats)
            DropOldest();
    }

    private void DropOldest()
    {
        Entry entry = _entries.Dequeue();
        _byId.Remove(entry.Message.Id);
        Bytes -= entry.Message.Bytes.Length;
    }
}
