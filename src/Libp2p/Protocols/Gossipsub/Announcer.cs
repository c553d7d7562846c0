namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Lazy push: sends IHAVE to peers outside the mesh, serves IWANT, and requests missing messages.</summary>
/// <remarks>
/// Messages that the mesh fails to deliver arrive this way one heartbeat later: gossipsub 1.0, "Gossip emission"; 1.1, "Adaptive
/// Gossip Dissemination" and "Spam Protection Measures".
/// </remarks>
internal sealed class Announcer(GossipsubOptions options, Random random, GossipHistory history, GossipCommands commands)
{
    private readonly GossipPromises _promises = new(options);

    public int Promises => _promises.Count;

    /// <summary>Records that a message was received.</summary>
    public void Fulfill(GossipId message) => _promises.Fulfill(message);

    /// <summary>Handles IHAVE by requesting the messages that we have not seen.</summary>
    public void OnIHave(
        RouterPeer peer, IEnumerable<(string Topic, List<GossipId> Ids)> announced, SeenMessages seen, TimeSpan now)
    {
        if (peer.IHaves >= options.IHavesMax)
        {
            commands.Add(new GossipCommand.Refused(nameof(options.IHavesMax)));
            return;
        }
        peer.IHaves++;
        List<GossipId> missing = [.. announced.SelectMany(static have => have.Ids).Where(id => seen.Find(id) is null).Distinct()];
        int remaining = options.IHaveIdsMax - peer.RequestedIds;
        if (missing.Count > remaining)
        {
            commands.Add(new GossipCommand.Refused(nameof(options.IHaveIdsMax)));
            missing = random.Draw(missing, remaining);
        }
        if (missing.Count == 0)
            return;
        peer.RequestedIds += missing.Count;
        commands.Add(new GossipCommand.IWant(peer.Id, missing));
        _promises.Add(missing[random.Next(missing.Count)], peer, now);
    }

    /// <summary>Handles IWANT by sending the cached messages.</summary>
    public void OnIWant(RouterPeer peer, IReadOnlyList<GossipId> ids)
    {
        foreach (GossipId id in ids)
        {
            if (history.Take(id, peer.Id) is { } message)
                commands.Add(new GossipCommand.Send(peer.Id, message));
        }
    }

    /// <summary>Sends IHAVE for a topic's recent messages to some peers outside its mesh.</summary>
    public void Announce(RouterTopic topic, List<GossipId> recent, TimeSpan now)
    {
        RouterPeer[] others =
        [
            .. topic.Subscribers.Where(p => p.Version != GossipVersion.Floodsub && !topic.Mesh.Contains(p)
                && p.Score(now) >= options.Scoring.GossipThreshold),
        ];
        int count = Math.Max(options.LazyPeersMin, (int)(options.LazyFactor * others.Length));
        foreach (RouterPeer peer in random.Draw(others, count))
        {
            List<GossipId> ids = recent.Count > options.IHaveIdsMax ? random.Draw(recent, options.IHaveIdsMax) : recent;
            commands.Add(new GossipCommand.IHave(peer.Id, topic.Name, ids));
        }
    }

    /// <summary>Penalizes peers that did not deliver the messages they announced.</summary>
    public void PenalizeBrokenPromises(TimeSpan now)
    {
        foreach (RouterPeer peer in _promises.TakeBroken(now))
            peer.Penalize(1, now);
    }
}
