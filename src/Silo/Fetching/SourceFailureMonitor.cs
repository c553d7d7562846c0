using OpSync.Contracts.Peers;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>
/// Tracks the requests that one data source keeps failing, whatever its transport: a <see cref="FailureBackoff{TError}"/> for
/// each chain and kind of data. Thread-safe.
/// </summary>
/// <param name="onChanged">Called when <see cref="Current"/> has changed.</param>
internal sealed class SourceFailureMonitor(TimeProvider time, Action onChanged)
{
    /// <summary>Requests must fail for this long before an incident opens.</summary>
    private static readonly TimeSpan LastingAfter = TimeSpan.FromMinutes(1);

    /// <summary>Interval at which reported failures are checked for expiry.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    private static readonly SourceError TimedOut = new(SourceErrorKind.Timeout, "the requests time out");

    private static readonly SourceError Unexplained =
        new(SourceErrorKind.Unexplained, "it returns an error or an invalid response");

    private readonly Lock _lock = new();
    private readonly Dictionary<(ulong ChainId, FetchedData Data), FailureBackoff<SourceError>> _backoffs = [];
    private readonly long _start = time.GetTimestamp();
    private volatile SourceFailure[] _current = [];
    private ITimer? _timer;

    /// <summary>The persistent failures, the most important first.</summary>
    public SourceFailure[] Current => _current;

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <summary>Returns true if requests for a block are limited to probes.</summary>
    public bool IsBackedOff(ulong chainId, ulong number)
    {
        lock (_lock) return _backoffs.GetValueOrDefault((chainId, FetchedData.Blocks))?.IsBackedOff(number, Now) == true;
    }

    /// <inheritdoc cref="FailureBackoff{TError}.Admit"/>
    public (SourceError Error, TimeSpan RetryAfter)? Admit(ulong chainId, FetchedData data, ulong number, bool isForFleet = false)
    {
        lock (_lock) return _backoffs.GetValueOrDefault((chainId, data))?.Admit(number, Now, isForFleet);
    }

    /// <summary>Records an outcome. Local faults are ignored, and misbehavior is left to the peer's policy.</summary>
    /// <param name="error">The cause of a failure, if the transport knows it.</param>
    public void Record(ulong chainId, FetchedData data, ulong number, FetchOutcome outcome, SourceError? error = null)
    {
        error ??= outcome switch { FetchOutcome.Timeout => TimedOut, FetchOutcome.Failed => Unexplained, _ => null };
        lock (_lock)
        {
            FailureBackoff<SourceError>? backoff = _backoffs.GetValueOrDefault((chainId, data));
            if (error is not null)
            {
                backoff ??= _backoffs[(chainId, data)] = new FailureBackoff<SourceError>();

                // An op-node server over its limits fails requests without a reason.
                bool mayBeOverload =
                    error.Kind is SourceErrorKind.RateLimited or SourceErrorKind.Timeout or SourceErrorKind.Unexplained;
                backoff.OnFailure(number, error, mayBeOverload, Now);
            }
            else if (outcome is FetchOutcome.Good or FetchOutcome.NotFound)
            {
                backoff?.OnResponse(number, Now);
            }
        }

        if (error is not null || _current is not []) Refresh();
    }

    private void Refresh()
    {
        lock (_lock)
        {
            SourceFailure[] current = [.. ListFailures().OrderByDescending(static f => f.IsLasting).ThenBy(static f => f.Data)];
            if (current.SequenceEqual(_current)) return;
            _current = current;
            if (current is [])
            {
                _timer?.Dispose();
                _timer = null;
            }
            else
            {
                _timer ??= time.CreateTimer(_ => Refresh(), null, RefreshInterval, RefreshInterval);
            }
        }

        onChanged();
    }

    private IEnumerable<SourceFailure> ListFailures()
    {
        foreach (((ulong chainId, FetchedData data), FailureBackoff<SourceError> backoff) in _backoffs)
        {
            if (backoff.Summarize(Now) is var (heights, error, duration))
                yield return new SourceFailure(chainId, data, heights, error) { IsLasting = duration >= LastingAfter };
        }
    }
}
