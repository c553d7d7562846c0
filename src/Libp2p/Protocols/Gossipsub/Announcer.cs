namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Messages by request: tells peers outside the mesh what we have, sends what they want, asks for the rest.</summary>
/// <remarks>What the mesh fails to bring comes this way, a beat later: gossipsub 1.0, "Gossip emission"; 1.1, "Adaptive Gossip
/// Dissemination" and "Spam Protection Measures".</remarks>
internal sealed class Announcer(GossipsubOptions options, Random random, GossipHistory history, GossipCommands commands)
{
    private readonly GossipPromises _promises = new(options);

    public int Promises => _promises.Count;

    /// <summary>A message has come.</summary>
    public void Fulfill(GossipId message) => _promises.Fulfill(message);

    /// <summary>A peer tells what it has: we ask for what we have not seen.</summary>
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

    /// <summary>A peer asks for messages.</summary>
    public void OnIWant(RouterPeer peer, IReadOnlyList<GossipId> ids)
    {
        foreach (GossipId id in ids)
        {
            if (history.Take(id, peer.Id) is { } message)
                commands.Add(new GossipCommand.Send(peer.Id, message));
        }
    }

    /// <summary>Tells some peers outside the mesh of a topic about its recent messages.</summary>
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

    /// <summary>Charges those who did not send what they announced.</summary>
    public void PenalizeBrokenPromises(TimeSpan now)
    {
        foreach (RouterPeer peer in _promises.TakeBroken(now))
        {
            if (peer.Penalize(1, now))
                commands.Add(new GossipCommand.Report(peer.Id, GossipFault.BrokenPromise));
        }
    }
}
