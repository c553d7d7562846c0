namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Decides who is in the mesh of a topic (gossipsub 1.0, "Mesh maintenance"; 1.1, "Heartbeat Maintenance").</summary>
/// <remarks>
/// <code>
///    grafted up to MeshSize   left alone        pruned down to MeshSize
/// 0 ------------------ MeshSizeMin ------ MeshSizeMax ------------------>  peers in the mesh
/// </code>
/// Whoever has a score below zero leaves at the next beat. Some are always peers that we dialled.
/// </remarks>
internal sealed class MeshManager(GossipsubOptions options, Random random, GossipCommands commands)
{
    /// <summary>Peers grafted at a time because they serve better than the mesh.</summary>
    private const int OpportunisticGraftPeers = 2;

    /// <summary>Half of the mesh was first with fewer messages of late: it does not serve us. op-node's threshold.</summary>
    private const double OpportunisticGraftThreshold = 0.05;

    /// <summary>Builds the mesh of a topic that we subscribed to. Who got what we published before comes first.</summary>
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

    /// <summary>A peer has us in its mesh.</summary>
    public void OnGraft(RouterTopic topic, RouterPeer peer, TimeSpan now)
    {
        if (topic.Mesh.Contains(peer))
            return;
        if (peer.BackoffOf(topic.Name) is { } until && now < until)
        {
            bool isFlood = now < until - options.PruneBackoff + options.GraftFloodTime;
            if (peer.Penalize(isFlood ? 2 : 1, now))
                commands.Add(new GossipCommand.Report(peer.Id, GossipFault.GraftFlood));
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

    /// <summary>A peer put us out of its mesh.</summary>
    /// <param name="backoff">Time to stay away; zero where it told none.</param>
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

    /// <summary>Repairs the mesh of a subscribed topic.</summary>
    /// <param name="isOpportunistic">Look for better peers as well.</param>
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

    /// <summary>Keeps those that were first most often and draws the others; then makes room for peers we dialled.</summary>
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

    /// <summary>A backoff that is over still counts until a beat has removed it, the slack that the peer's clock needs.</summary>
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
