using OpSync.Codec.Primitives;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Fetching;

/// <summary>
/// The bytes that one request has reserved from the silo's memory budget. Reading pauses while the budget is exhausted.
/// </summary>
/// <remarks>
/// A response that already holds bytes waits only briefly for more. Otherwise partly read responses could hold the entire budget
/// and deadlock.
/// </remarks>
internal sealed class ReadReservation(
    IByteBudget budget, bool urgent, int priority, PeerLinkOptions options, TimeProvider time) : IReadBudget
{
    private long _waitedTicks;
    private long _waitingSince;
    private int _ahead;   // reserved, and not used yet

    /// <summary>Total time spent waiting for the budget, including the current wait. Safe to read from any thread.</summary>
    public TimeSpan Waited
    {
        get
        {
            long since = Volatile.Read(ref _waitingSince);
            return new TimeSpan(Volatile.Read(ref _waitedTicks)) + (since == 0 ? TimeSpan.Zero : time.GetElapsedTime(since));
        }
    }

    /// <summary>The bytes reserved so far.</summary>
    public BudgetLease Lease { get; } = new(budget, urgent);

    /// <summary>
    /// The reserved bytes that are assigned to the next block. If it needs more, they are reserved while it is read.
    /// </summary>
    public int ForNext { get; set; }

    /// <summary>True if a wait for the budget failed. This is a local fault, not the peer's.</summary>
    public bool GaveUp { get; private set; }

    /// <summary>The bytes that the response has needed, including those of a wait that failed.</summary>
    public long Used { get; private set; }

    /// <summary>Reserves the memory for a request before it is sent.</summary>
    /// <param name="fixedBytes">What reading any response takes.</param>
    /// <param name="estimate">What <see cref="ExtendAsync"/> will probably ask for. It uses this up first.</param>
    public async ValueTask BeginAsync(int fixedBytes, int estimate, CancellationToken cancellationToken)
    {
        await TakeAsync(fixedBytes + estimate, cancellationToken).ConfigureAwait(false);
        _ahead = estimate;
    }

    public ValueTask ExtendAsync(int moreBytes, CancellationToken cancellationToken)
    {
        Used += moreBytes;
        int covered = Math.Min(moreBytes, _ahead);
        _ahead -= covered;
        return covered > 0 && covered == moreBytes ? ValueTask.CompletedTask : TakeAsync(moreBytes - covered, cancellationToken);
    }

    private async ValueTask TakeAsync(int moreBytes, CancellationToken cancellationToken)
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
