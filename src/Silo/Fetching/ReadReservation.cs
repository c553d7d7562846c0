using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Libp2p.Transport;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Fetching;

/// <summary>The bytes that one request has taken from the silo's byte budget. If the budget has no room, the stream is not read
/// on.</summary>
/// <remarks>An answer that already holds bytes waits only a short time for more. Otherwise half-read answers could hold the whole
/// budget, and wait for each other for ever.</remarks>
internal sealed class ReadReservation(
    IByteBudget budget, bool urgent, int priority, PeerLinkOptions options, TimeProvider time) : IReadBudget
{
    private long _waitedTicks;
    private long _waitingSince;

    /// <summary>Time spent waiting for the budget so far, including the present wait. Any thread may read it.</summary>
    public TimeSpan Waited
    {
        get
        {
            long since = Volatile.Read(ref _waitingSince);
            return new TimeSpan(Volatile.Read(ref _waitedTicks)) + (since == 0 ? TimeSpan.Zero : time.GetElapsedTime(since));
        }
    }

    /// <summary>The bytes taken so far.</summary>
    public BudgetLease Lease { get; } = new(budget, urgent);

    /// <summary>Those of them that are for the next block. If it needs more, they are taken while it is read.</summary>
    public int ForNext { get; set; }

    /// <summary>True if a wait for the budget ended without room. That is our fault, not the peer's.</summary>
    public bool GaveUp { get; private set; }

    public async ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken)
    {
        if (Lease.TryGrow(moreBytes)) return;
        using Deadline deadline = new(Lease.Count == 0 ? options.RoomWaitMax : options.GrowWaitMax, time, cancellationToken);
        long start = Math.Max(1, time.GetTimestamp());
        Volatile.Write(ref _waitingSince, start);
        try
        {
            await budget.TakeAsync(moreBytes, urgent, priority, deadline.Token).ConfigureAwait(false);
            Lease.Add(moreBytes);
        }
        catch (OperationCanceledException)
        {
            GaveUp = true;
            throw;
        }
        finally
        {
            Volatile.Write(ref _waitingSince, 0);
            Volatile.Write(ref _waitedTicks, _waitedTicks + time.GetElapsedTime(start).Ticks);
        }
    }
}
