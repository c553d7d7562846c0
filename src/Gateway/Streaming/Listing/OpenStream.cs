using OpSync.Contracts.Serving;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Streaming.Listing;

/// <summary>The status of one stream or download. Its request updates it, and any thread may read it.</summary>
/// <param name="abort">Aborts the connection.</param>
/// <param name="close">Removes the stream from its directory; returns false if an administrator already has.</param>
internal sealed class OpenStream(
    StreamReport start, Caller caller, TokenUsage.Counters usage, Action abort, Func<bool> close, TimeProvider time) : IDisposable
{
    /// <summary>Shorter delays are part of sending, and are not reported.</summary>
    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _ended = new();
    private readonly long _openedAt = time.GetTimestamp();
    private readonly Lock _lock = new();
    private readonly RecentRate _blockRate = new();
    private readonly RecentRate _byteRate = new();
    private ulong _next = start.From;
    private long _blocks;
    private long _bytes;
    private string? _waitsFor;
    private (string Reason, TimeSpan Since)? _delay;

    public string Id => start.Id;

    public Caller Caller => caller;

    /// <summary>Canceled when an administrator ends the stream.</summary>
    public CancellationToken Ended => _ended.Token;

    public bool IsEnded => _ended.IsCancellationRequested;

    private TimeSpan Age => time.GetElapsedTime(_openedAt);

    public void OnSent(ulong number, long bytes)
    {
        usage.CountSent(bytes);
        TimeSpan age = Age;
        lock (_lock)
        {
            _next = number + 1;
            _blocks++;
            _bytes += bytes;
            _blockRate.Add(1, age);
            _byteRate.Add((ulong)bytes, age);
        }
    }

    /// <summary>Counts a further part of the last block. The caller has read the previous one, so it has not stalled.</summary>
    public void OnSentPart(long bytes)
    {
        usage.CountBytes(bytes);
        TimeSpan age = Age;
        lock (_lock)
        {
            if (_delay is (StreamDelays.Reader, _)) _delay = (StreamDelays.Reader, age);
            _bytes += bytes;
            _byteRate.Add((ulong)bytes, age);
        }
    }

    public void OnReorg(ulong ancestor)
    {
        lock (_lock) _next = ancestor + 1;
    }

    /// <param name="waitsFor">Why the stream's latest step has found no block; null if it has found one.</param>
    public void OnStep(string? waitsFor)
    {
        lock (_lock) _waitsFor = waitsFor;
    }

    /// <summary>Records the start of a wait that is normally short.</summary>
    public void BeginDelay(string reason)
    {
        lock (_lock) _delay = (reason, Age);
    }

    public void EndDelay()
    {
        lock (_lock) _delay = null;
    }

    /// <summary>Returns true if the caller has not read the last block, or a part of it, for this long.</summary>
    public bool HasStalledFor(TimeSpan duration)
    {
        lock (_lock) return _delay is (StreamDelays.Reader, var since) && Age - since >= duration;
    }

    public StreamReport Describe()
    {
        TimeSpan age = Age;
        lock (_lock)
        {
            return start with
            {
                Next = _next,
                Blocks = _blocks,
                Bytes = _bytes,
                BlocksPerSecond = Math.Round(_blockRate.Measure(age), 1),
                BytesPerSecond = Math.Round(_byteRate.Measure(age)),
                WaitsFor = _delay is { } delay && age - delay.Since >= DelayMin ? delay.Reason : _waitsFor,
            };
        }
    }

    /// <summary>Cancels <see cref="Ended"/>, without running the stream's code on this thread.</summary>
    public void End() => _ended.CancelAsync().Ignore();

    /// <summary>Aborts the connection. Only the stream's own request may call this, because Kestrel reuses its context.</summary>
    public void Abort() => abort();

    public void Dispose()
    {
        // Otherwise the cancellation may still be running.
        if (close()) _ended.Dispose();
    }
}
