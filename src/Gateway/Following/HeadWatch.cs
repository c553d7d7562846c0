using OpSync.Contracts.Heads;

namespace OpSync.Gateway.Following;

/// <summary>Wakes all of a gateway's readers of one chain with a single long poll, which runs only while one waits.</summary>
/// <remarks>The head grain publishes a gossiped block once it is durable. Thread-safe.</remarks>
internal sealed class HeadWatch(ulong chainId, IGrainFactory grains, TimeProvider time)
{
    private static readonly TimeSpan PollDuration = TimeSpan.FromSeconds(1);

    /// <summary>A call that takes this long has probably gone to a dead silo, so a hedged request is sent.</summary>
    private static readonly TimeSpan HedgeDelay = TimeSpan.FromSeconds(3);

    /// <summary>Maximum age of a report that counts as recent.</summary>
    private static readonly TimeSpan RecentAge = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private HeadsReport? _latest;
    private long _latestAt;
    private Task<HeadsReport>? _poll;
    private Task<HeadsReport>? _refresh;

    /// <summary>The sequence number of the latest report; 0 before the first.</summary>
    public long Sequence => Volatile.Read(ref _latest)?.Sequence ?? 0;

    /// <summary>Requests a current report. A new reader needs one, because its caller may already know newer heads.</summary>
    public Task<HeadsReport> RefreshAsync() => CallAsync(static (grain, _) => grain.GetReport());

    /// <summary>Returns a recent report. All readers share the request, if one is necessary.</summary>
    public Task<HeadsReport> GetRecentAsync()
    {
        lock (_lock)
        {
            if (_latest is not null && time.GetElapsedTime(_latestAt) < RecentAge) return Task.FromResult(_latest);
            if (_refresh is not { IsCompleted: false }) _refresh = RefreshAsync();
            return _refresh;
        }
    }

    /// <summary>Returns a report once the heads have changed, or after about a second.</summary>
    /// <param name="known">A report that this instance has returned.</param>
    public Task<HeadsReport> WaitAsync(HeadsReport known)
    {
        lock (_lock)
        {
            HeadsReport latest = _latest!;
            if (latest.Sequence != known.Sequence) return Task.FromResult(latest);
            if (_poll is { IsCompleted: false }) return _poll;
            _poll = CallAsync(static (grain, before) => grain.Wait(before!.Sequence, PollDuration));
            _poll.Ignore();   // its readers may have left when it fails
            return _poll;
        }
    }

    private async Task<HeadsReport> CallAsync(Func<IHeadGrain, HeadsReport?, Task<HeadsReport>> call)
    {
        HeadsReport? before = Volatile.Read(ref _latest);
        IHeadGrain grain = grains.GetHeads(chainId);
        Task<HeadsReport> request = call(grain, before);
        try
        {
            return Record(before, await request.WaitAsync(HedgeDelay, time));
        }
        catch (TimeoutException)
        {
            Task<HeadsReport> hedge = grain.GetReport();
            request.Ignore();
            hedge.Ignore();
            Task<HeadsReport> first = await Task.WhenAny(request, hedge);
            return Record(before, await (first.IsCompletedSuccessfully ? first : hedge));
        }
    }

    /// <summary>Keeps the newer report, because concurrent calls respond in any order.</summary>
    /// <param name="before">
    /// The latest report when the call started. The response is newer than that even if its sequence number is lower, as after
    /// an activation on a silo whose clock is behind.
    /// </param>
    private HeadsReport Record(HeadsReport? before, HeadsReport response)
    {
        lock (_lock)
        {
            if (_latest is null || ReferenceEquals(_latest, before) || response.Sequence >= _latest.Sequence) _latest = response;
            _latestAt = time.GetTimestamp();
            return _latest;
        }
    }
}
