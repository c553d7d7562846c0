namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Manages the mesh membership of a topic (gossipsub 1.0, "Mesh maintenance"; 1.1, "Heartbeat Maintenance").</summary>
/// <remarks>
/// <code>
///    grafted up to MeshSize   unchanged         pruned down to MeshSize
/// 0 ------------------ MeshSizeMin ------ MeshSizeMax ------------------>  peers in the mesh
/// </code>
/// Peers with a negative score are pruned at the next heartbeat. A minimum number of outbound peers is maintained.
/// </remarks>
internal sealed class MeshManager(GossipsubOptions options, Random random, GossipCommands commands)
{
    /// <summary>Number of peers added per opportunistic grafting round.</summary>
    private const int OpportunisticGraftPeers = 2;

    /// <summary>Median of first deliveries in the mesh below which opportunistic grafting starts. op-node's threshold.</summary>
    private const double OpportunisticGraftThreshold = 0.05;

    /// <summary>Builds the mesh of a newly subscribed topic, starting with its fanout peers.</summary>
    public void Join(RouterTopic topic, TimeSpan now)
    {
        RouterPeer[] known = [.. topic.Mesh];
        topic.Mesh.Clear();
        foreach (RouterPeer peer in known.Where(p => MayGraft(topic, p, now)))
            Graft(topic, peer);
        Fill(topic, now);
    }

    /// <summary>Dissolves the mesh of a topic that we leave.</summary>
    public void Leave(RouterTopic topic, TimeSpan now)
    {
        foreach (RouterPeer peer in topic.Mesh.ToArray())
            Prune(topic, peer, options.UnsubscribeBackoff, now);
    }

    /// <summary>Handles a GRAFT from a peer.</summary>
    public void OnGraft(RouterTopic topic, RouterPeer peer, TimeSpan now)
    {
        if (topic.Mesh.Contains(peer))
            return;
        if (peer.BackoffOf(topic.Name) is { } until && now < until)
        {
            bool isFlood = now < until - options.PruneBackoff + options.GraftFloodTime;
            peer.Penalize(isFlood ? 2 : 1, now);
            Prune(topic, peer, options.PruneBackoff, now);
        }
        else if (peer.Score(now) < 0 || (topic.Mesh.Count >= options.MeshSizeMax && !peer.IsOutbound))
        {
            Prune(topic, peer, options.PruneBackoff, now);
        }
        else
        {
            topic.Mesh.Add(peer);
        }
    }

    /// <summary>Handles a PRUNE from a peer.</summary>
    /// <param name="backoff">The requested backoff; zero if none was sent.</param>
    public void OnPrune(RouterTopic topic, RouterPeer peer, TimeSpan backoff, TimeSpan now)
    {
        topic.Mesh.Remove(peer);
        peer.BackOff(topic.Name, now + (backoff > TimeSpan.Zero ? backoff : options.PruneBackoff));
    }

    /// <summary>Puts a peer out of the mesh.</summary>
    public void Expel(RouterTopic topic, RouterPeer peer, TimeSpan now)
    {
        if (topic.Mesh.Contains(peer))
            Prune(topic, peer, options.PruneBackoff, now);
    }

    /// <summary>Maintains the mesh of a subscribed topic.</summary>
    /// <param name="isOpportunistic">True to also run opportunistic grafting.</param>
    public void Maintain(RouterTopic topic, bool isOpportunistic, TimeSpan now)
    {
        foreach (RouterPeer peer in topic.Mesh.Where(p => p.Score(now) < 0).ToArray())
            Prune(topic, peer, options.PruneBackoff, now);

        if (topic.Mesh.Count < options.MeshSizeMin)
            Fill(topic, now);
        else if (topic.Mesh.Count > options.MeshSizeMax)
            PruneExcess(topic, now);

        int outbound = topic.Mesh.Count(static p => p.IsOutbound);
        if (topic.Mesh.Count >= options.MeshSizeMin && outbound < options.MeshOutboundMin)
            GraftSome(topic, Candidates(topic, now).Where(static p => p.IsOutbound), options.MeshOutboundMin - outbound);
        if (isOpportunistic && topic.Mesh.Count > 1)
            GraftOpportunistically(topic, now);
    }

    private void Fill(RouterTopic topic, TimeSpan now) =>
        GraftSome(topic, Candidates(topic, now), options.MeshSize - topic.Mesh.Count);

    /// <summary>
    /// Prunes an oversized mesh. Retains the peers with the most first deliveries plus random others, and ensures enough outbound
    /// peers.
    /// </summary>
    private void PruneExcess(RouterTopic topic, TimeSpan now)
    {
        List<RouterPeer> peers = random.Draw(topic.Mesh, topic.Mesh.Count);
        List<RouterPeer> best = [.. peers.OrderByDescending(p => p.FirstDeliveries(now)).Take(options.MeshBest)];
        peers = [.. best, .. peers.Except(best)];
        int missing = options.MeshOutboundMin - peers.Take(options.MeshSize).Count(static p => p.IsOutbound);
        for (int last = options.MeshSize - 1, next = options.MeshSize; missing > 0 && next < peers.Count; next++)
        {
            if (!peers[next].IsOutbound)
                continue;
            while (peers[last].IsOutbound)
                last--;
            (peers[last], peers[next]) = (peers[next], peers[last]);
            missing--;
        }
        foreach (RouterPeer peer in peers.Skip(options.MeshSize))
            Prune(topic, peer, options.PruneBackoff, now);
    }

    private void GraftOpportunistically(RouterTopic topic, TimeSpan now)
    {
        double median = topic.Mesh.Select(p => p.FirstDeliveries(now)).Order().ElementAt(topic.Mesh.Count / 2);
        if (median < OpportunisticGraftThreshold)
            GraftSome(topic, Candidates(topic, now).Where(p => p.FirstDeliveries(now) > median), OpportunisticGraftPeers);
    }

    private IEnumerable<RouterPeer> Candidates(RouterTopic topic, TimeSpan now) =>
        topic.Subscribers.Where(p => !topic.Mesh.Contains(p) && MayGraft(topic, p, now));

    /// <summary>An expired backoff still applies until a heartbeat removes it, which gives the peer's timer some slack.</summary>
    private static bool MayGraft(RouterTopic topic, RouterPeer peer, TimeSpan now) =>
        peer.Version != GossipVersion.Floodsub && peer.BackoffOf(topic.Name) is null && peer.Score(now) >= 0;

    private void GraftSome(RouterTopic topic, IEnumerable<RouterPeer> candidates, int count)
    {
        foreach (RouterPeer peer in random.Draw(candidates, count))
            Graft(topic, peer);
    }

    private void Graft(RouterTopic topic, RouterPeer peer)
    {
        topic.Mesh.Add(peer);
        commands.Add(new GossipCommand.Graft(peer.Id, topic.Name));
    }

    private void Prune(RouterTopic topic, RouterPeer peer, TimeSpan backoff, TimeSpan now)
    {
        topic.Mesh.Remove(peer);
        peer.BackOff(topic.Name, now + backoff);
        commands.Add(new GossipCommand.Prune(peer.Id, topic.Name, backoff));
    }
}

internal static class RandomDraw
{
    /// <summary>Up to <paramref name="count"/> of the items, in random order.</summary>
    public static List<T> Draw<T>(this Random random, IEnumerable<T> items, int count)
    {
        if (count <= 0)
            return [];
        T[] all = [.. items];
        random.Shuffle(all);
        return [.. all.AsSpan(0, Math.Min(count, all.Length))];
    }
}
