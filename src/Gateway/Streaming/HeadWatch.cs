using OpSync.Contracts.Heads;

namespace OpSync.Gateway.Streaming;

/// <summary>Wakes all of a gateway's followers of one chain with a single long poll, which runs only while one waits.</summary>
/// <remarks>The head grain publishes a gossiped block once it is durable. Thread-safe.</remarks>
internal sealed class HeadWatch(ulong chainId, IGrainFactory grains, TimeProvider time)
{
    private static readonly TimeSpan PollDuration = TimeSpan.FromSeconds(1);

    /// <summary>A poll that takes this long has probably gone to a dead silo, so a hedged request is sent.</summary>
    private static readonly TimeSpan HedgeDelay = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private HeadsReport? _latest;
    private Task<HeadsReport>? _poll;

    /// <summary>Requests a current report.</summary>
    public async Task<HeadsReport> RefreshAsync()
    {
        HeadsReport? before = Volatile.Read(ref _latest);
        return Record(before, await grains.GetHeads(chainId).GetReport());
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
            _poll = PollAsync(latest);
            _poll.Ignore();   // its followers may have left when it fails
            return _poll;
        }
    }

    private async Task<HeadsReport> PollAsync(HeadsReport before)
    {
        IHeadGrain grain = grains.GetHeads(chainId);
        Task<HeadsReport> poll = grain.Wait(before.Sequence, PollDuration);
        try
        {
            return Record(before, await poll.WaitAsync(HedgeDelay, time));
        }
        catch (TimeoutException)
        {
            Task<HeadsReport> hedge = grain.GetReport();
            poll.Ignore();
            hedge.Ignore();
            Task<HeadsReport> first = await Task.WhenAny(poll, hedge);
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
            return _latest;
        }
    }
}
