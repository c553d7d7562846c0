using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Runs the router under one lock and executes its commands on the peer links.</summary>
/// <remarks>
/// Uses a lock rather than a channel: an event takes microseconds, commands only enqueue, and the validating thread enqueues the
/// message itself. Waking another thread through a channel would take longer than all of that.
/// </remarks>
internal sealed class GossipCore(
    Swarm swarm, GossipRouter router, GossipsubOptions options, IGossipHandler handler, TimeProvider time, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<PeerId, GossipLink> _links = [];
    private readonly HashSet<GossipLink> _packed = [];   // links with a partial frame from the current commands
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

    /// <summary>Passes an event to the router and executes the resulting commands.</summary>
    public void Apply(Func<GossipRouter, TimeSpan, IReadOnlyList<GossipCommand>> step)
    {
        List<GossipCommand.Report>? reports;
        lock (_gate)
            reports = Execute(step(router, Now));
        foreach (GossipCommand.Report report in reports ?? [])   // caller code, so run it outside the lock
            handler.Misbehaved(report.Peer, report.Fault);
    }

    /// <summary>Runs a read-only query on the router.</summary>
    public T Query<T>(Func<GossipRouter, TimeSpan, T> query)
    {
        lock (_gate)
            return query(router, Now);
    }

    /// <summary>Whether a queued message should still be sent to a peer.</summary>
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
        DisconnectPeersWithoutStream();

        // Any peer can open a gossip stream, so only mesh membership marks a connection as in use for eviction.
        foreach (PeerId peer in Query(static (r, _) => r.MeshPeers.ToArray()))
            swarm.MarkUsed(peer);
    }

    /// <summary>Gets or creates the link to a connected gossipsub peer. Returns null at the peer limit.</summary>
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

    /// <summary>Registers a peer's inbound stream and resets its previous one, if any.</summary>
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
            InboundStream? previous = link.Inbound;
            link.Inbound = request;
            link.InboundEndedAt = null;
            if (previous is not { } replaced)
                return [];
            replaced.Stream.Reset();

            // The peer may have restarted without closing the previous connection, to which we are still writing.
            if (replaced.Connection != request.Connection)
                link.ResetOutbound();
            return r.Restart(request.Peer, isInbound: true);
        });
        return link;
    }

    /// <summary>Records that an inbound stream has ended.</summary>
    public void Detach(GossipLink link, InboundStream request)
    {
        lock (_gate)
        {
            if (link.Inbound == request)
                link.InboundEndedAt = Now;
        }
    }

    /// <summary>
    /// Handles a newly opened outbound stream. The first sends what is queued; a later one restarts with an empty queue.
    /// </summary>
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
            link.Inbound?.Stream.Reset();
            link.Stop();
        }
        await _work.WhenIdleAsync();
    }

    /// <summary>Tracks a task that <see cref="StopAsync"/> waits for, and logs its failure.</summary>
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
#pragma warning disable CA1031 // this work is not awaited, so a bug must be logged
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

    /// <summary>Some implementations open their stream only once per connection, so only a new one restores gossip.</summary>
    private void DisconnectPeersWithoutStream()
    {
        GossipLink[] ended;
        lock (_gate)
        {
            ended = [.. _links.Values.Where(link => Now - link.InboundEndedAt > options.ReopenTimeout)];
            foreach (GossipLink link in ended)
                link.InboundEndedAt = null;
        }
        foreach (GossipLink link in ended)
            swarm.Disconnect(link.Peer, "the peer did not reopen its gossip stream");
    }

    /// <returns>The reports, which the caller delivers outside the lock.</returns>
    private List<GossipCommand.Report>? Execute(IReadOnlyList<GossipCommand> commands)
    {
        List<GossipCommand.Report>? reports = null;
        foreach (GossipCommand command in commands)
        {
            Action execute = command switch
            {
                GossipCommand.Send send => () => Enqueue(send),
                GossipCommand.Notify control => () => Pack(control),
                GossipCommand.Report report => () => (reports ??= []).Add(report),
                GossipCommand.Refused refused => () => LimitMetrics.Refused(refused.Limit),
            };
            execute();
        }
        foreach (GossipLink link in _packed)
            link.Flush();
        _packed.Clear();
        return reports;
    }

    private void Enqueue(GossipCommand.Send send)
    {
        OutboundFrame frame = new(send.Message.Bytes, send.Message);
        if (frame.Bytes.Length > options.GossipSizeMax)
            return;   // within our receive tolerance, but too large for other clients
        if (_links.TryGetValue(send.Peer, out GossipLink? receiver))
            receiver.Queue.TryAdd(frame, OutboundLane.Bulk, Now);
    }

    private void Pack(GossipCommand.Notify control)
    {
        if (!_links.TryGetValue(control.Peer, out GossipLink? link))
            return;
        link.Pack(control);
        _packed.Add(link);
    }
}
