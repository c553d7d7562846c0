using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>What the router knows of a peer. Score and backoffs outlive the connection.</summary>
internal sealed class RouterPeer(PeerId id, GossipsubOptions options)
{
    private readonly Dictionary<GossipId, long> _unwanted = [];
    private readonly Dictionary<string, TimeSpan> _backoffs = [];   // topics of ours only
    private DecayingCount _behaviour;
    private DecayingCount _invalid;
    private DecayingCount _firstDeliveries;

    public PeerId Id => id;

    public GossipVersion Version { get; set; }

    /// <summary>True if we dialed the peer.</summary>
    public bool IsOutbound { get; set; }

    public bool IsConnected { get; set; }

    public TimeSpan DisconnectedAt { get; set; }

    /// <summary>What it subscribed to, up to <see cref="GossipsubOptions.SubscriptionsMax"/>.</summary>
    public HashSet<string> Topics { get; } = [];

    /// <summary>When it last sent a valid message, new or duplicate, on each of our topics.</summary>
    public Dictionary<string, TimeSpan> DeliveredAt { get; } = [];

    /// <summary>Number of announcements processed in this heartbeat.</summary>
    public int IHaves { get; set; }

    /// <summary>Number of IDs requested in this heartbeat.</summary>
    public int RequestedIds { get; set; }

    /// <summary>See <see cref="GossipScoring"/>.</summary>
    public double Score(TimeSpan now)
    {
        GossipScoring scoring = options.Scoring;
        double behaviour = Math.Max(0, _behaviour.At(now, scoring.BehaviourDecay) - scoring.BehaviourFree);
        double invalid = Math.Max(0, _invalid.At(now, scoring.InvalidDecay) - scoring.InvalidFree);
        return -(scoring.BehaviourWeight * behaviour * behaviour) - (scoring.InvalidWeight * invalid * invalid);
    }

    /// <summary>Returns the decaying count of messages that this peer delivered first.</summary>
    public double FirstDeliveries(TimeSpan now) => _firstDeliveries.At(now, options.Scoring.FirstDecay);

    public void CountFirstDelivery(TimeSpan now) => _firstDeliveries.Add(1, now, options.Scoring.FirstDecay);

    public void CountInvalid(TimeSpan now) => _invalid.Add(1, now, options.Scoring.InvalidDecay);

    /// <summary>Adds a decaying penalty. It never causes a ban, because overloaded and restarted peers incur it too.</summary>
    public void Penalize(double amount, TimeSpan now) => _behaviour.Add(amount, now, options.Scoring.BehaviourDecay);

    /// <summary>When a backoff ends; null where there is none.</summary>
    public TimeSpan? BackoffOf(string topic) => _backoffs.TryGetValue(topic, out TimeSpan until) ? until : null;

    /// <summary>Blocks grafting until the given time. Never shortens a backoff.</summary>
    public void BackOff(string topic, TimeSpan until)
    {
        if (BackoffOf(topic) is not { } known || known < until)
            _backoffs[topic] = until;
    }

    /// <summary>Returns true unless the peer recently sent IDONTWANT for the message.</summary>
    public bool Wants(GossipId message) => !_unwanted.ContainsKey(message);

    /// <summary>Records an IDONTWANT. Returns false at the limit.</summary>
    public bool TryMarkUnwanted(GossipId message, long untilHeartbeat)
    {
        if (_unwanted.Count >= options.IDontWantsMax && !_unwanted.ContainsKey(message))
            return false;
        _unwanted[message] = untilHeartbeat;
        return true;
    }

    /// <summary>Resets the per-heartbeat counters and removes expired entries.</summary>
    public void Heartbeat(long heartbeat, TimeSpan now)
    {
        IHaves = RequestedIds = 0;
        foreach ((GossipId message, long until) in _unwanted)
        {
            if (until <= heartbeat)
                _unwanted.Remove(message);
        }
        foreach ((string topic, TimeSpan until) in _backoffs)
        {
            if (until + (options.BackoffSlackBeats * options.HeartbeatInterval) <= now)
                _backoffs.Remove(topic);
        }
    }

    /// <summary>Whether the peer has backoffs or penalties to retain after it disconnects.</summary>
    public bool HasStateToRetain(TimeSpan now) => _backoffs.Count > 0
        || _behaviour.At(now, options.Scoring.BehaviourDecay) > 0
        || _invalid.At(now, options.Scoring.InvalidDecay) > 0;
}
