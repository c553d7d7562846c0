using OpSync.Codec.Primitives;
using OpSync.Silo.Http;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Tracks whether one endpoint serves <c>debug_getRawBlock</c> or <c>debug_getRawReceipts</c>, which are smaller than JSON and
/// cost both sides less. Thread-safe.
/// </summary>
/// <remarks>
/// <code>
/// JSON ──► 64 results ──► one unbatched probe ──► verified ──► raw, for every batch
///  ▲                               │                                   │
///  └── for 4,096 results ◄─────────┴── any error, gap or mismatch ◄────┘
/// </code>
/// Clients disable <c>debug</c> by default, and their raw methods report missing data in inconsistent ways. A failed raw
/// batch is therefore repeated as JSON, and only that result is reported, unless the raw batch has used up the caller's time.
/// </remarks>
/// <param name="hasQuota">Returns true while the endpoint has a rate limit. Providers may bill <c>debug</c> calls higher.</param>
internal sealed class RawMethod(Func<bool> hasQuota, TimeProvider time)
{
    /// <summary>A small quota shows within this many calls, and a shorter download would gain nothing.</summary>
    public const int ResultsBeforeProbe = 64;

    /// <summary>Keeps the calls that are wasted on an unreliable method below a few percent.</summary>
    public const int ResultsAfterFailure = 4_096;

    /// <summary>A call that takes this long may hang in a proxy. An earlier cancellation says nothing about the method.</summary>
    private static readonly TimeSpan SlowCall = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private int _resultsLeft = ResultsBeforeProbe;
    private bool _isServed;

    /// <summary>True if the next batch should use this method.</summary>
    public bool IsUsable => Volatile.Read(ref _isServed) && !hasQuota();

    /// <summary>Counts the results of a JSON batch.</summary>
    /// <returns>True if the caller must call <see cref="ProbeAsync"/>, for an item that the batch has returned.</returns>
    public bool OnJsonResults(int count)
    {
        if (hasQuota()) return false;
        lock (_lock)
        {
            if (_isServed) return false;
            _resultsLeft -= count;
            if (_resultsLeft > 0) return false;
            _resultsLeft = ResultsAfterFailure;
            return true;
        }
    }

    /// <summary>Sends a probe, and enables the method if it succeeds. Cancellation only ends the probe.</summary>
    /// <param name="isValid">Verifies the response.</param>
    public async Task ProbeAsync(
        Func<CancellationToken, Task<RpcBlocks>> send, Func<RpcBlocks, bool> isValid, CancellationToken cancellationToken)
    {
        using Deadline deadline = new(SlowCall, time, cancellationToken);
        bool isServed = false;
        bool isConclusive;
        try
        {
            using RpcBlocks response = await send(deadline.Token).ConfigureAwait(false);
            isServed = response.Problem is null && isValid(response);
            isConclusive = !WasNotSent(response);
        }
        catch (OperationCanceledException)
        {
            isConclusive = deadline.HasPassed;
        }

        lock (_lock)
        {
            _isServed = isServed;
            if (!isConclusive) _resultsLeft = ResultsBeforeProbe;
        }
    }

    /// <summary>Awaits a raw batch, and disables the method unless it succeeds completely.</summary>
    /// <param name="read">Verifies and converts the response. Returns null if anything is missing or wrong.</param>
    /// <returns>Null if the request must be repeated as JSON.</returns>
    public async Task<T?> TryAsync<T>(Task<RpcBlocks> sending, Func<RpcBlocks, Task<T?>> read)
        where T : class
    {
        long started = time.GetTimestamp();
        try
        {
            using RpcBlocks responses = await sending.ConfigureAwait(false);
            T? result = responses.Problem is null ? await read(responses).ConfigureAwait(false) : null;
            if (result is null && !WasNotSent(responses)) Disable();
            return result;
        }
        catch (OperationCanceledException) when (time.GetElapsedTime(started) >= SlowCall)
        {
            Disable();   // a caller's timeout arrives as a cancellation
            throw;
        }
    }

    private static bool WasNotSent(RpcBlocks responses) => responses.Problem?.Fault == CallFault.Spared;

    private void Disable()
    {
        lock (_lock)
        {
            _isServed = false;
            _resultsLeft = ResultsAfterFailure;
        }
    }
}
