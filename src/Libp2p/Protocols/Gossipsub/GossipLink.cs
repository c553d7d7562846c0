using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multistream;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>One connected peer: our outbound stream, its queue, and the peer's inbound stream.</summary>
/// <remarks>Each side writes only to its own stream (libp2p pubsub spec).</remarks>
internal sealed class GossipLink(
    PeerId peer, GossipCore core, Swarm swarm, GossipsubOptions options, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly GossipRpcWriter[] _writers = [new(), new(), new()];   // one per lane; guarded by the core's lock
    private GcraLimiter _restarts = new(burst: 8, perSecond: 1);
    private Libp2pStream? _outbound;

    public PeerId Peer => peer;

    public OutboundQueue Queue { get; } = new(options);

    /// <summary>The peer's latest inbound stream. Guarded by the core's lock.</summary>
    public InboundStream? Inbound { get; set; }

    /// <summary>When <see cref="Inbound"/> ended; null while it is open. Guarded by the core's lock.</summary>
    public TimeSpan? InboundEndedAt { get; set; }

    /// <summary>Resets the outbound stream, which is then reopened on the peer's newest connection.</summary>
    public void ResetOutbound() => Volatile.Read(ref _outbound)?.Reset();

    /// <summary>
    /// Rate-limits new inbound streams, because each makes us resend all subscriptions. Call under the core's lock.
    /// </summary>
    public bool MayRestart() => _restarts.TryTake(time);

    /// <summary>Stops the link permanently.</summary>
    public void Stop() => _stop.Cancel();

    /// <summary>Adds a command to the next frame. Call under the core's lock.</summary>
    public void Pack(GossipCommand.Notify command)
    {
        OutboundLane lane = command switch
        {
            GossipCommand.IHave => OutboundLane.Bulk,
            GossipCommand.IWant or GossipCommand.IDontWant => OutboundLane.Prompt,
            GossipCommand.Subscription or GossipCommand.Graft or GossipCommand.Prune => OutboundLane.Urgent,
        };
        GossipRpcWriter writer = _writers[(int)lane];
        if (writer.IsFull)
            Flush();
        writer.Add(command);
    }

    /// <summary>Queues the frames that <see cref="Pack"/> has begun.</summary>
    public void Flush()
    {
        for (OutboundLane lane = OutboundLane.Urgent; lane <= OutboundLane.Bulk; lane++)
        {
            GossipRpcWriter writer = _writers[(int)lane];
            if (!writer.IsEmpty && !Queue.TryAdd(new OutboundFrame(writer.Take(), null), lane, core.Now))
                ResetOutbound();
        }
    }

    /// <summary>
    /// Keeps an outbound stream open while the peer is connected. The first retry is immediate, because one of two connections
    /// may have closed; later retries use exponential backoff.
    /// </summary>
    public async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        bool isFirst = true;
        for (TimeSpan backoff = default;
            ;
            backoff = new Backoff(BackoffMin, BackoffMax).Next(backoff))
        {
            OpenResult open = await swarm.OpenStreamAsync(peer, GossipProtocols.All, _stop.Token);
            if (open.IsOpened)
            {
                long opened = time.GetTimestamp();
                core.Opened(this, GossipProtocols.VersionOf(open.Protocol), isFirst);
                isFirst = false;
                await using (open.Stream)
                    await WriteAsync(open.Stream, open.Protocol);
                if (time.GetElapsedTime(opened) > BackoffMax)
                    backoff = default;
            }
            else if (open.Outcome == OpenOutcome.NotConnected && core.TryRemoveLink(this))
            {
                return;
            }
            await Task.Delay(backoff, time, _stop.Token);
        }
    }

    private async Task WriteAsync(Libp2pStream stream, string protocol)
    {
        using CancellationTokenSource ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        using Deadline deadline = new(Timeout.InfiniteTimeSpan, time, ended.Token);
        Task watch = Task.CompletedTask;
        bool isWatched = false;
        Volatile.Write(ref _outbound, stream);
        try
        {
            while (true)
            {
                while (Queue.TryTake(out OutboundFrame frame))
                {
                    if (frame.Message is { } message && !core.Wants(peer, message.Id))
                        continue;
                    deadline.Restart(options.GossipWriteTimeout);
                    await stream.WriteAsync(frame.Bytes, deadline.Token);
                    deadline.Restart(Timeout.InfiniteTimeSpan);
                    if (!isWatched)
                        watch = WatchAsync(stream, protocol, ended);
                    isWatched = true;
                }
                await Queue.WaitAsync(ended.Token);
            }
        }
        catch (OperationCanceledException) when (!_stop.IsCancellationRequested)
        {
            if (deadline.HasPassed)
                LimitMetrics.Refused(nameof(options.GossipWriteTimeout));
        }
        catch (IOException)
        {
            // Reset by the peer, or the connection is gone.
        }
        finally
        {
            Volatile.Write(ref _outbound, null);
            stream.Reset();
            await watch;
        }
        Log.GossipStreamEnded(logger, peer);
    }

    /// <summary>
    /// Detects the end of the outbound stream. The peer never writes to it, so a completed read means that it closed or rejected
    /// the protocol.
    /// </summary>
    private async Task WatchAsync(Libp2pStream stream, string protocol, CancellationTokenSource ended)
    {
        try
        {
            await stream.ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, CancellationToken.None);
        }
        catch (ProtocolRefusedException)
        {
            swarm.MarkUnsupported(peer, protocol);
        }
        catch (IOException)
        {
            // As above.
        }
        await ended.CancelAsync();
    }
}
