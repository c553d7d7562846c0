namespace OpSync.Sync.Fetching;

/// <summary>The silo's one byte budget for payloads in memory: being read, quarantined, stored or sent to nodes.</summary>
/// <remarks>Thread-safe. One reserve of the largest message belongs to urgent requests, so that half-read bodies cannot
/// deadlock.</remarks>
public interface IByteBudget
{
    /// <summary>Identifies this budget, to distinguish a payload that moved to another silo from one that stayed local.</summary>
    Guid Id { get; }

    /// <summary>Total capacity in bytes.</summary>
    long Capacity { get; }

    /// <summary>Bytes currently reserved.</summary>
    long Used { get; }

    /// <summary>Reserves <paramref name="bytes"/> if they are available immediately.</summary>
    /// <param name="bytes">0 or more.</param>
    /// <param name="urgent">True to allow use of the urgent reserve.</param>
    bool TryTake(long bytes, bool urgent);

    /// <summary>
    /// Waits until the bytes can be reserved. Urgent waiters are served first, then by priority, then in order of arrival.
    /// </summary>
    /// <param name="bytes">0 or more.</param>
    /// <param name="urgent">True to allow use of the urgent reserve.</param>
    /// <param name="priority">Higher is more urgent.</param>
    ValueTask TakeAsync(long bytes, bool urgent, int priority, CancellationToken cancellationToken);

    /// <summary>Releases reserved bytes.</summary>
    void Return(long bytes, bool urgent);
}
