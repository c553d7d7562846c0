using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>The router behind one lock, and the links that carry out its commands.</summary>
/// <remarks>A lock and no channel: an event takes microseconds, commands only add to queues, and the thread that has a verdict
/// queues the message itself. A channel would wake another thread for it, which takes longer than all of that.</remarks>
internal sealed class GossipCore(
    Swarm swarm, GossipRouter router, GossipsubOptions options, IGossipHandler handler, TimeProvider time, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<PeerId, GossipLink> _links = [];
    private readonly HashSet<GossipLink> _packed = [];   // links with a frame begun by the commands being carried out
    private readonly WorkTracker _work = new();
    private readonly long _startedAt = time.GetTimestamp();
    private bool _isStopped;

    /// <summary>The router's time.</summary>
    public TimeSpan Now => time.GetElapsedTime(_startedAt);

    /// <summary>Peers with a link.</summary>
    public int LinkCount
    {
        get
        {
            lock (_gate)
                return _links.Count;
        }
    }

    /// <summary>Gives the router an event and carries out what it commands.</summary>
    public void Apply(Func<GossipRouter, TimeSpan, IReadOnlyList<GossipCommand>> step)
    {
        List<GossipCommand.Report>? reports = null;
        lock (_gate)
            Execute(step(router, Now), ref reports);
        foreach (GossipCommand.Report report in reports ?? [])   // foreign code, so outside of the lock
            handler.Misbehaved(report.Peer, report.Fault);
    }

    /// <summary>Asks the router something that changes nothing.</summary>
    public T Query<T>(Func<GossipRouter, TimeSpan, T> query)
    {
        lock (_gate)
            return query(router, Now);
    }

    /// <summary>Whether a message that waited for a peer is still to be sent.</summary>
    public bool Wants(PeerId peer, GossipId message)
    {
        lock (_gate)
            return router.Wants(peer, message);
    }

    public void Heartbeat()
    {
        GossipLink[] stuck;
        lock (_gate)
            stuck = [.. _links.Values.Where(link => link.Queue.IsStuck(Now))];
        foreach (GossipLink link in stuck)
        {
            LimitMetrics.Refused(nameof(options.OutboundFullTime));
            Apply((r, now) => r.Expel(link.Peer, now));
        }
        Apply(static (r, now) => r.Heartbeat(now));

        // Any stranger may speak gossip. Only who is in a mesh keeps its place when others need one.
        foreach (PeerId peer in Query(static (r, _) => r.MeshPeers.ToArray()))
            swarm.MarkUsed(peer);
    }

    /// <summary>A connected peer speaks gossipsub. Null where there are too many.</summary>
    public GossipLink? GetOrAddLink(PeerId peer, GossipVersion version)
    {
        bool isOutbound = swarm.Connections.Any(c => c.Peer == peer && !c.IsInbound);
        GossipLink? link = null;
        Apply((r, now) =>
        {
            if (_links.TryGetValue(peer, out link))
            {
                r.UpdatePeer(peer, isOutbound: isOutbound);
                return [];
            }
            if (_isStopped)
                return [];
            if (_links.Count >= options.GossipPeersMax)
            {
                LimitMetrics.Refused(nameof(options.GossipPeersMax));
                return [];
            }
            link = new GossipLink(peer, this, swarm, options, time, logger);
            _links.Add(peer, link);
            _ = TrackAsync(link.RunAsync());
            return r.Connect(peer, version, isOutbound);
        });
        return link;
    }

    /// <summary>A peer began to write to us. Its former stream, if there is one, gives way.</summary>
    public GossipLink? Attach(InboundStream request)
    {
        GossipLink? link = GetOrAddLink(request.Peer, GossipProtocols.VersionOf(request.Protocol));
        Apply((r, _) =>
        {
            if (link is null || !link.MayRestart())
            {
                link = null;
                return [];
            }
            Libp2pStream? previous = link.Inbound;
            link.Inbound = request.Stream;
            previous?.Reset();
            return previous is null ? [] : r.Restart(request.Peer, isInbound: true);
        });
        return link;
    }

    /// <summary>Our stream to a peer is open. The first carries what is queued, a later one begins anew.</summary>
    public void Opened(GossipLink link, GossipVersion version, bool isFirst) => Apply((r, _) =>
    {
        r.UpdatePeer(link.Peer, version);
        if (isFirst)
            return [];
        link.Queue.Clear();
        return r.Restart(link.Peer, isInbound: false);
    });

    /// <summary>Ends the link to a peer that is not connected any more.</summary>
    public void RemoveLink(PeerId peer)
    {
        GossipLink? link;
        lock (_gate)
            _links.TryGetValue(peer, out link);
        if (link is not null)
            TryRemoveLink(link);
    }

    /// <summary>Ends a link unless its peer is connected.</summary>
    public bool TryRemoveLink(GossipLink link)
    {
        lock (_gate)
        {
            if (swarm.IsConnected(link.Peer))
                return false;
            if (_links.GetValueOrDefault(link.Peer) == link)
            {
                _links.Remove(link.Peer);
                router.Disconnect(link.Peer, Now);
            }
        }
        link.Stop();
        return true;
    }

    /// <summary>Ends all links and waits for them.</summary>
    public async Task StopAsync()
    {
        GossipLink[] links;
        lock (_gate)
        {
            _isStopped = true;
            links = [.. _links.Values];
            _links.Clear();
        }
        foreach (GossipLink link in links)
        {
            link.Inbound?.Reset();
            link.Stop();
        }
        await _work.WhenIdleAsync();
    }

    /// <summary>Counts a task that <see cref="StopAsync"/> waits for, and tells its failure.</summary>
    public async Task TrackAsync(Task task)
    {
        _work.Enter();
        try
        {
            await task;
        }
        catch (OperationCanceledException)
        {
            // Stopped.
        }
#pragma warning disable CA1031 // nobody awaits this work: a bug in it has to be seen
        catch (Exception e)
#pragma warning restore CA1031
        {
            Log.GossipFailed(logger, e);
        }
        finally
        {
            _work.Exit();
        }
    }

    private void Execute(IReadOnlyList<GossipCommand> commands, ref List<GossipCommand.Report>? reports)
    {
        foreach (GossipCommand command in commands)
        {
            switch (command)
            {
                case GossipCommand.Send send:
                    OutboundFrame frame = new(send.Message.Bytes, send.Message);
                    if (frame.Bytes.Length > options.GossipSizeMax)
                        break;   // small enough for us, but not for others
                    if (_links.TryGetValue(send.Peer, out GossipLink? receiver))
                        receiver.Queue.TryAdd(frame, OutboundLane.Bulk, Now);
                    break;
                case GossipCommand.Tell control:
                    if (_links.TryGetValue(control.Peer, out GossipLink? link))
                    {
                        link.Pack(control);
                        _packed.Add(link);
                    }
                    break;
                case GossipCommand.Report report:
                    (reports ??= []).Add(report);
                    break;
                case GossipCommand.Refused refused:
                    LimitMetrics.Refused(refused.Limit);
                    break;
            }
        }
        foreach (GossipLink link in _packed)
            link.Flush();
        _packed.Clear();
    }
}
