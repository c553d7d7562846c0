using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace OpSync.Libp2p.Swarms;

/// <summary>
/// Delivers events to the observer one at a time, in order. Applies backpressure at <see cref="PendingMax"/> queued events:
/// connection handling slows down, but no event is lost.
/// </summary>
internal sealed class SwarmEvents
{
    private const int PendingMax = 1024;

    private readonly Channel<Action<ISwarmObserver>> _pending =
        Channel.CreateBounded<Action<ISwarmObserver>>(new BoundedChannelOptions(PendingMax) { SingleReader = true });

    private readonly ISwarmObserver? _observer;
    private readonly Task _pump;

    public SwarmEvents(ISwarmObserver? observer, ILogger logger)
    {
        _observer = observer;
        _pump = observer is null ? Task.CompletedTask : PumpAsync(observer, logger);
    }

    /// <summary>Queues an event. The wait needs no cancellation, because the pump runs until the queue is completed.</summary>
    public ValueTask PostAsync(Action<ISwarmObserver> notify) =>
        _observer is null ? default : _pending.Writer.WriteAsync(notify, CancellationToken.None);

    /// <summary>Delivers the queued events, then stops.</summary>
    public async ValueTask CompleteAsync()
    {
        _pending.Writer.TryComplete();
        await _pump;
    }

    private async Task PumpAsync(ISwarmObserver observer, ILogger logger)
    {
        await foreach (Action<ISwarmObserver> notify in _pending.Reader.ReadAllAsync(CancellationToken.None))
        {
            try
            {
                notify(observer);
            }
#pragma warning disable CA1031 // the observer is caller code: one failure must not stop later events
            catch (Exception e)
#pragma warning restore CA1031
            {
                Log.ObserverFailed(logger, e);
            }
        }
    }
}
