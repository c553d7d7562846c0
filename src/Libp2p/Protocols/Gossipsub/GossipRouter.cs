using OpSync.Libp2p.Identity;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Classification of a received message.</summary>
internal enum GossipArrival
{
    /// <summary>The message must be validated and then passed to <see cref="GossipRouter.OnValidated"/>.</summary>
    New,

    /// <summary>It was seen before.</summary>
    Duplicate,

    /// <summary>We are not subscribed to its topic, or its sender is graylisted.</summary>
    Unwanted,

    /// <summary>
    /// The message is new, but a validation limit is reached. It is not marked as seen, so a later copy is processed.
    /// </summary>
    NoRoom,
}

/// <summary>The gossipsub state machine: mesh membership, forwarding and graylisting. See gossipsub 1.0, 1.1 and 1.2.</summary>
/// <remarks>
/// <code>
///  receive ──new──► validation ──► result ──accepted──► mesh, history
///     │                                                     │
///     └─ IDONTWANT to the mesh       heartbeat ── IHAVE to others ──► IWANT ──► message
/// </code>
/// Deterministic: no clock, I/O or tasks, so the same seed and events produce the same commands. Not thread-safe.
/// </remarks>
internal sealed class GossipRouter
{
    private readonly GossipsubOptions _options;
    private readonly Random _random;
    private readonly Dictionary<PeerId, RouterPeer> _peers = [];
    private readonly Dictionary<string, RouterTopic> _topics = [];
    private readonly GossipCommands _commands = new();
    private readonly GossipHistory _history;
    private readonly SeenMessages _seen;
    private readonly MeshManager _meshes;
    private readonly Announcer _announcer;
    private long _heartbeat;

    public GossipRouter(GossipsubOptions options, int seed)
    {
        _options = options;
        _random = new Random(seed);
        _history = new GossipHistory(options);
        _seen = new SeenMessages(options);
        _meshes = new MeshManager(options, _random, _commands);
        _announcer = new Announcer(options, _random, _history, _commands);
    }

    /// <summary>Number of known peers, including disconnected ones.</summary>
    public int PeerCount => _peers.Count;

    public int SeenCount => _seen.Count;

    public long HistoryBytes => _history.Bytes;

    public int PromiseCount => _announcer.Promises;

    /// <summary>A topic of ours; null where it is none.</summary>
    public RouterTopic? Find(string topic) => _topics.GetValueOrDefault(topic);

    /// <summary>Peers in the mesh of any subscribed topic: a small set that we help select.</summary>
    public IEnumerable<PeerId> MeshPeers =>
        _topics.Values.Where(static t => t.IsSubscribed).SelectMany(static t => t.Mesh).Select(static p => p.Id);

    /// <inheritdoc cref="Gossipsub.GetSubscribers"/>
    public Dictionary<PeerId, SubscriberStatus> GetSubscribers(IReadOnlyCollection<string> topics, TimeSpan now)
    {
        RouterTopic? active = topics.Select(Find).MaxBy(static t => t?.AcceptedAt);
        return _peers.Values.Where(p => p.Topics.Overlaps(topics)).ToDictionary(static p => p.Id, StatusOf);

        SubscriberStatus StatusOf(RouterPeer peer) => new(
            now - peer.DeliveredAt.Where(d => topics.Contains(d.Key)).Max(static d => (TimeSpan?)d.Value),
            active?.Mesh.Contains(peer) == true);
    }

    /// <summary>The score of a peer; zero where it is not known.</summary>
    public double ScoreOf(PeerId peer, TimeSpan now) => _peers.TryGetValue(peer, out RouterPeer? known) ? known.Score(now) : 0;

    /// <summary>Adds a connected gossipsub peer and sends it our subscriptions.</summary>
    public IReadOnlyList<GossipCommand> Connect(PeerId id, GossipVersion version, bool isOutbound)
    {
        if (!_peers.TryGetValue(id, out RouterPeer? peer))
            _peers.Add(id, peer = new RouterPeer(id, _options));
        peer.IsConnected = true;
        peer.Version = version;
        peer.IsOutbound = isOutbound;
        SendSubscriptions(peer);
        return _commands.Take();
    }

    /// <summary>Updates a connected peer's version or direction.</summary>
    public void UpdatePeer(PeerId id, GossipVersion? version = null, bool? isOutbound = null)
    {
        if (!_peers.TryGetValue(id, out RouterPeer? peer))
            return;
        peer.Version = version ?? peer.Version;
        peer.IsOutbound = isOutbound ?? peer.IsOutbound;
    }

    /// <summary>
    /// Handles the restart of either stream with a peer. Both sides remove each other from their meshes and resend their
    /// subscriptions.
    /// </summary>
    /// <param name="isInbound">True for the peer's stream, whose previous subscriptions are discarded.</param>
    public IReadOnlyList<GossipCommand> Restart(PeerId id, bool isInbound)
    {
        if (!_peers.TryGetValue(id, out RouterPeer? peer))
            return [];
        foreach (RouterTopic topic in TopicsOf(peer))
        {
            topic.Mesh.Remove(peer);
            if (isInbound)
                topic.Subscribers.Remove(peer);
        }
        if (isInbound)
            peer.Topics.Clear();
        SendSubscriptions(peer);
        return _commands.Take();
    }

    /// <summary>Handles a disconnect. The peer's score and backoffs are retained for a while.</summary>
    public void Disconnect(PeerId id, TimeSpan now)
    {
        if (!_peers.TryGetValue(id, out RouterPeer? peer))
            return;
        foreach (RouterTopic topic in TopicsOf(peer))
            topic.Remove(peer);
        peer.Topics.Clear();
        peer.IsConnected = false;
        peer.DisconnectedAt = now;
        if (!peer.HasStateToRetain(now))
            _peers.Remove(id);
        else if (_peers.Values.Count(static p => !p.IsConnected) > _options.GonePeersMax)
            _peers.Remove(_peers.Values.Where(static p => !p.IsConnected).MinBy(static p => p.DisconnectedAt)!.Id);
    }

    /// <summary>Subscribes to a topic.</summary>
    /// <exception cref="InvalidOperationException">There are already <see cref="GossipsubOptions.TopicsMax"/> topics.</exception>
    public IReadOnlyList<GossipCommand> Subscribe(string name, TimeSpan now)
    {
        RouterTopic topic = Open(name);
        if (topic.IsSubscribed)
            return [];
        topic.IsSubscribed = true;
        BroadcastSubscription(name, isOn: true);
        _meshes.Join(topic, now);
        return _commands.Take();
    }

    public IReadOnlyList<GossipCommand> Unsubscribe(string name, TimeSpan now)
    {
        if (Find(name) is not { IsSubscribed: true } topic)
            return [];
        BroadcastSubscription(name, isOn: false);
        _meshes.Leave(topic, now);
        _topics.Remove(name);
        return _commands.Take();
    }

    /// <summary>Processes a frame's subscriptions and control messages.</summary>
    public IReadOnlyList<GossipCommand> Receive(PeerId from, GossipRpc rpc, TimeSpan now)
    {
        if (!_peers.TryGetValue(from, out RouterPeer? peer))
            return [];
        foreach ((string topic, bool isOn) in rpc.Subscriptions)
            OnSubscription(peer, topic, isOn);
        double score = peer.Score(now);
        if (score < _options.Scoring.GraylistThreshold)
            return _commands.Take();

        foreach (GossipId id in rpc.IDontWants)
        {
            if (!peer.TryMarkUnwanted(id, _heartbeat + _options.IDontWantBeats))
            {
                _commands.Add(new GossipCommand.Refused(nameof(_options.IDontWantsMax)));
                break;
            }
        }
        foreach (string name in rpc.Grafts)
        {
            // Do not respond to a GRAFT for an unknown topic, or any peer could make us send traffic.
            if (Find(name) is { IsSubscribed: true } topic && OnSubscription(peer, name, isOn: true))
                _meshes.OnGraft(topic, peer, now);
        }
        foreach ((string name, TimeSpan backoff) in rpc.Prunes)
        {
            if (Find(name) is { IsSubscribed: true } topic)
                _meshes.OnPrune(topic, peer, backoff, now);
        }
        if (score < _options.Scoring.GossipThreshold)
            return _commands.Take();

        if (rpc.IHaves.Count > 0)
            _announcer.OnIHave(peer, rpc.IHaves.Where(have => Find(have.Topic) is { IsSubscribed: true }), _seen, now);
        _announcer.OnIWant(peer, rpc.IWants);
        return _commands.Take();
    }

    /// <summary>Whether a message from this peer on this topic would be processed. Checked before computing its ID.</summary>
    public bool Accepts(PeerId from, string topic, TimeSpan now) =>
        Find(topic) is { IsSubscribed: true } && _peers.TryGetValue(from, out RouterPeer? peer)
        && peer.Score(now) >= _options.Scoring.GraylistThreshold;

    /// <summary>Classifies a received message.</summary>
    /// <param name="size">Size of its data in bytes.</param>
    /// <param name="hasCapacity">Whether there is capacity to validate it.</param>
    /// <param name="commands">IDONTWANT commands for the mesh, if the message is new and large.</param>
    public GossipArrival OnMessage(
        PeerId from, string topic, GossipId id, int size, bool hasCapacity,
        TimeSpan now, out IReadOnlyList<GossipCommand> commands)
    {
        commands = [];
        if (!Accepts(from, topic, now))
            return GossipArrival.Unwanted;
        _announcer.Fulfill(id);
        RouterPeer peer = _peers[from];
        if (_seen.Find(id) is { } seen)
        {
            if (seen.IsInvalid)
                peer.CountInvalid(now);
            else if (seen.IsAccepted)
                peer.DeliveredAt[topic] = now;
            else if (seen.Senders.Count > 0 && !seen.Senders.Contains(peer))
                seen.Senders.Add(peer);
            return GossipArrival.Duplicate;
        }
        if (!hasCapacity)
            return GossipArrival.NoRoom;

        _seen.Add(id, now).Senders.Add(peer);
        if (size >= _options.IDontWantSizeMin)
        {
            foreach (RouterPeer other in _topics[topic].Mesh)
            {
                if (other != peer && other.Version >= GossipVersion.V12)
                    _commands.Add(new GossipCommand.IDontWant(other.Id, id));
            }
        }
        commands = _commands.Take();
        return GossipArrival.New;
    }

    /// <summary>Applies a validation result, forwarding an accepted message to the mesh.</summary>
    public IReadOnlyList<GossipCommand> OnValidated(GossipFrame message, GossipVerdict verdict, TimeSpan now)
    {
        SeenMessage seen = _seen.Find(message.Id) ?? new SeenMessage();
        List<RouterPeer> senders = seen.Senders;
        seen.Senders = [];
        if (verdict == GossipVerdict.Reject)
        {
            seen.IsInvalid = true;
            foreach (RouterPeer sender in senders)
                sender.CountInvalid(now);
        }
        else if (verdict == GossipVerdict.Accept)
        {
            seen.IsAccepted = true;
            foreach (RouterPeer sender in senders)
                sender.DeliveredAt[message.Topic] = now;
            if (senders.Count > 0)
                senders[0].CountFirstDelivery(now);
            _history.Add(message);
            if (Find(message.Topic) is { } topic)
            {
                topic.AcceptedAt = now;
                Send(message, topic.Receivers(), senders);
            }
        }
        return _commands.Take();
    }

    /// <summary>Sends a message of our own; false where it was seen before.</summary>
    /// <exception cref="InvalidOperationException">The topic is one too many.</exception>
    public bool Publish(GossipFrame message, TimeSpan now, out IReadOnlyList<GossipCommand> commands)
    {
        commands = [];
        RouterTopic topic = Open(message.Topic);
        if (_seen.Find(message.Id) is not null)
            return false;
        _seen.Add(message.Id, now);
        _history.Add(message);

        if (!topic.IsSubscribed)
            topic.Mesh.RemoveWhere(p => p.Score(now) < _options.Scoring.PublishThreshold);

        // If the mesh is still small, also send to other subscribers.
        IEnumerable<RouterPeer> others = topic.Subscribers.Where(p => p.Version != GossipVersion.Floodsub
            && !topic.Mesh.Contains(p) && p.Score(now) >= _options.Scoring.PublishThreshold);
        List<RouterPeer> more = _random.Draw(others, _options.MeshSize - topic.Mesh.Count);
        if (!topic.IsSubscribed)
        {
            topic.PublishedAt = now;
            topic.Mesh.UnionWith(more);
            more = [];
        }
        Send(message, topic.Receivers().Concat(more), []);
        commands = _commands.Take();
        return true;
    }

    /// <summary>Whether a queued message should still be sent to a peer.</summary>
    public bool Wants(PeerId peer, GossipId message) => !_peers.TryGetValue(peer, out RouterPeer? known) || known.Wants(message);

    /// <summary>Prunes a peer that does not read its messages from all meshes.</summary>
    public IReadOnlyList<GossipCommand> Expel(PeerId id, TimeSpan now)
    {
        if (_peers.TryGetValue(id, out RouterPeer? peer))
        {
            foreach (RouterTopic topic in TopicsOf(peer).Where(static t => t.IsSubscribed))
                _meshes.Expel(topic, peer, now);
        }
        return _commands.Take();
    }

    /// <summary>Penalizes and reports a peer for a protocol violation.</summary>
    public IReadOnlyList<GossipCommand> Penalize(PeerId id, GossipFault fault, TimeSpan now)
    {
        if (_peers.TryGetValue(id, out RouterPeer? peer))
            peer.CountInvalid(now);
        _commands.Add(new GossipCommand.Report(id, fault));
        return _commands.Take();
    }

    /// <summary>Runs one heartbeat: maintains meshes, announces messages and expires old state.</summary>
    public IReadOnlyList<GossipCommand> Heartbeat(TimeSpan now)
    {
        _heartbeat++;
        foreach (RouterPeer peer in _peers.Values)
        {
            peer.Heartbeat(_heartbeat, now);
            if (!peer.IsConnected && (now - peer.DisconnectedAt > _options.GoneTime || !peer.HasStateToRetain(now)))
                _peers.Remove(peer.Id);
        }
        _announcer.PenalizeBrokenPromises(now);
        Dictionary<string, List<GossipId>> recent = _history.Recent();
        foreach (RouterTopic topic in _topics.Values)
        {
            if (topic.IsSubscribed)
                _meshes.Maintain(topic, isOpportunistic: _heartbeat % _options.OpportunityBeats == 0, now);
            else if (now - topic.PublishedAt > _options.FanoutTime)
                _topics.Remove(topic.Name);
            if (recent.TryGetValue(topic.Name, out List<GossipId>? ids))
                _announcer.Announce(topic, ids, now);
        }
        _history.Heartbeat();
        _seen.RemoveExpired(now);
        return _commands.Take();
    }

    /// <summary>False where the peer has too many subscriptions for another.</summary>
    private bool OnSubscription(RouterPeer peer, string name, bool isOn)
    {
        if (!isOn)
        {
            peer.Topics.Remove(name);
            Find(name)?.Remove(peer);
            return true;
        }
        if (peer.Topics.Count >= _options.SubscriptionsMax && !peer.Topics.Contains(name))
        {
            _commands.Add(new GossipCommand.Refused(nameof(_options.SubscriptionsMax)));
            return false;
        }
        peer.Topics.Add(name);
        Find(name)?.Subscribers.Add(peer);
        return true;
    }

    private void Send(GossipFrame message, IEnumerable<RouterPeer> receivers, List<RouterPeer> except)
    {
        foreach (RouterPeer peer in receivers)
        {
            if (!except.Contains(peer) && peer.Wants(message.Id))
                _commands.Add(new GossipCommand.Send(peer.Id, message));
        }
    }

    private void SendSubscriptions(RouterPeer peer)
    {
        foreach (RouterTopic topic in _topics.Values.Where(static t => t.IsSubscribed))
            _commands.Add(new GossipCommand.Subscription(peer.Id, topic.Name, IsOn: true));
    }

    private void BroadcastSubscription(string topic, bool isOn)
    {
        foreach (RouterPeer peer in _peers.Values.Where(static p => p.IsConnected))
            _commands.Add(new GossipCommand.Subscription(peer.Id, topic, isOn));
    }

    private RouterTopic Open(string name)
    {
        if (Find(name) is { } known)
            return known;
        if (_topics.Count >= _options.TopicsMax)
            throw new InvalidOperationException($"There are {_topics.Count} topics already ({nameof(_options.TopicsMax)}).");
        RouterTopic topic = new(name);
        topic.Subscribers.UnionWith(_peers.Values.Where(p => p.Topics.Contains(name)));
        _topics.Add(name, topic);
        return topic;
    }

    private IEnumerable<RouterTopic> TopicsOf(RouterPeer peer) =>
        _topics.Values.Where(t => t.Subscribers.Contains(peer) || t.Mesh.Contains(peer));
}
