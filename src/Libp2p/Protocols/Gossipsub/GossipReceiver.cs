using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Reads inbound gossip streams and validates new messages.</summary>
internal sealed class GossipReceiver(
    GossipCore core, GossipsubOptions options, IGossipHandler handler, TimeProvider time, ILogger logger, CancellationToken stop)
{
    /// <summary>Read delay for a peer that exceeds the frame rate.</summary>
    private static readonly TimeSpan ThrottleDelay = TimeSpan.FromMilliseconds(100);

    private readonly FairShareQuota _frameQuota = new(options.GossipBytesMax);
    private readonly ByteQuota _validatedBytes = new(options.ValidationBytesMax);
    private readonly Dictionary<PeerId, int> _validatedBy = [];   // its own lock
    private int _validated;

    /// <summary>Returns the current usage of the receiver's limits.</summary>
    public IEnumerable<LimitUse> Measure() =>
    [
        new(nameof(options.GossipBytesMax), _frameQuota.Used, _frameQuota.Capacity),
        new(nameof(options.ValidationsMax), Volatile.Read(ref _validated), options.ValidationsMax),
        new(nameof(options.ValidationBytesMax), _validatedBytes.Used, options.ValidationBytesMax),
    ];

    /// <summary>Reads one inbound stream until it ends.</summary>
    public async ValueTask ServeAsync(InboundStream request, CancellationToken cancellationToken)
    {
        if (stop.IsCancellationRequested || core.Attach(request) is not { } link)
        {
            request.Stream.Reset();
            return;
        }
        try
        {
            await ReadAsync(link, request, cancellationToken);
        }
        finally
        {
            core.Detach(link, request);
        }
    }

    private async Task ReadAsync(GossipLink link, InboundStream request, CancellationToken cancellationToken)
    {
        using GossipFrameReader reader = new(request.Stream, request.RemoteIp, _frameQuota, options, time);
        GcraLimiter frames = new(options.FramesPerSecond, options.FramesPerSecond);
        GossipRead read;
        while ((read = await reader.NextAsync(cancellationToken)) == GossipRead.Frame)
        {
            if (!frames.TryTake(time))
            {
                LimitMetrics.Refused(nameof(options.FramesPerSecond));
                await Task.Delay(ThrottleDelay, time, cancellationToken);
            }
            if (!Receive(link.Peer, reader))
            {
                read = GossipRead.Malformed;
                break;
            }
        }
        if (read == GossipRead.Malformed)
            core.Apply((r, now) => r.Penalize(link.Peer, GossipFault.MalformedRpc, now));
        if (read != GossipRead.End)
            request.Stream.Reset();
    }

    private bool Receive(PeerId from, GossipFrameReader reader)
    {
        long receivedAt = time.GetTimestamp();
        if (GossipRpcReader.Read(reader.Frame.Span[reader.BodyStart..], out GossipRpc rpc) != GossipRpcVerdict.Ok)
            return false;
        if (rpc.HasControl)
            core.Apply((r, now) => r.Receive(from, rpc, now));
        foreach (GossipPublished message in rpc.Messages)
            Receive(from, reader, message, receivedAt);
        return true;
    }

    private void Receive(PeerId from, GossipFrameReader reader, GossipPublished message, long receivedAt)
    {
        if (message.IsSigned)
        {
            core.Apply((r, now) => r.Penalize(from, GossipFault.SignedMessage, now));
            return;
        }
        if (!core.Query((r, now) => r.Accepts(from, message.Topic, now)))
        {
            GossipMetrics.Arrived(GossipArrival.Unwanted);
            return;
        }

        int start = reader.BodyStart + message.DataStart;
        ReadOnlyMemory<byte> data = reader.Frame.Slice(start, message.DataSize);
        GossipId id = handler.IdOf(message.Topic, data.Span);
        bool hasCapacity = TryTake(from, data.Length);
        GossipArrival arrival = default;
        core.Apply((r, now) =>
        {
            arrival = r.OnMessage(
                from, message.Topic, id, data.Length, hasCapacity, now, out IReadOnlyList<GossipCommand> commands);
            return commands;
        });
        GossipMetrics.Arrived(arrival);
        if (arrival == GossipArrival.New)
        {
            GossipFrame frame = GossipFrame.IsPlain(message.Topic, reader.Frame.Length, start, data.Length)
                ? GossipFrame.FromPlain(id, message.Topic, reader.Detach(), start, data.Length)
                : GossipFrame.Create(id, message.Topic, data.Span);
            _ = core.TrackAsync(ValidateAsync(from, frame, receivedAt));
        }
        else if (hasCapacity)
        {
            Return(from, data.Length);
        }
    }

    private async Task ValidateAsync(PeerId from, GossipFrame frame, long receivedAt)
    {
        // The peer's next frame is read meanwhile.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        long began = time.GetTimestamp();
        GossipVerdict verdict = await InvokeValidatorAsync(
            new GossipMessage(frame.Topic, frame.Data, frame.Id, from, receivedAt));
        TimeSpan validationTime = time.GetElapsedTime(began);
        core.Apply((r, now) => r.OnValidated(frame, verdict, now));
        if (verdict == GossipVerdict.Accept)
            GossipMetrics.Forwarded(time.GetElapsedTime(receivedAt), validationTime);
        GossipMetrics.Validated(verdict);
        Return(from, frame.Data.Length);
    }

    private async ValueTask<GossipVerdict> InvokeValidatorAsync(GossipMessage message)
    {
        using Deadline deadline = new(options.ValidationTimeout, time, stop);
        try
        {
            return await handler.ValidateAsync(message, deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.Token.IsCancellationRequested)
        {
            if (deadline.HasPassed)
                LimitMetrics.Refused(nameof(options.ValidationTimeout));
        }
#pragma warning disable CA1031 // the handler is caller code: a failure drops one message and is logged
        catch (Exception e)
#pragma warning restore CA1031
        {
            Log.ValidationFailed(logger, message.Topic, e);
        }
        return GossipVerdict.Ignore;
    }

    private bool TryTake(PeerId from, int size)
    {
        lock (_validatedBy)
        {
            int own = _validatedBy.GetValueOrDefault(from);
            string? limit = null;
            if (own >= options.ValidationsPerPeerMax) limit = nameof(options.ValidationsPerPeerMax);
            else if (_validated >= options.ValidationsMax) limit = nameof(options.ValidationsMax);
            else if (!_validatedBytes.TryTake(size)) limit = nameof(options.ValidationBytesMax);

            if (limit is not null)
            {
                LimitMetrics.Refused(limit);
                return false;
            }
            _validatedBy[from] = own + 1;
            _validated++;
            return true;
        }
    }

    private void Return(PeerId from, int size)
    {
        lock (_validatedBy)
        {
            _validated--;
            _validatedBytes.Return(size);
            if (--_validatedBy[from] == 0)
                _validatedBy.Remove(from);
        }
    }
}
