using OpSync.Codec.Bulk;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>The runs of heights that a store holds. They are looked up only now and then, since a chain may have many.</summary>
/// <remarks>One walk serves all who ask. If one of them hangs up, only its own wait ends.</remarks>
/// <param name="store">The store to walk.</param>
/// <param name="age">How long the result of a walk is valid, at least.</param>
internal sealed class StoredSpanCache(IBlockStore store, TimeSpan age, TimeProvider time, CancellationToken stopping)
{
    /// <summary>The result of a walk is valid for at least this many times the duration of the walk.</summary>
    private const int CostShare = 50;

    private readonly Lock _lock = new();
    private Task<AvailableSpan[]>? _walk;
    private long _takenAt;
    private TimeSpan _validFor;

    /// <summary>What the store holds, or held a short while ago.</summary>
    /// <exception cref="IOException">The store failed; the next call tries again.</exception>
    public Task<AvailableSpan[]> GetAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            bool isUsable = _walk is { } walk && (!walk.IsCompleted || (walk.IsCompletedSuccessfully && time.GetElapsedTime(_takenAt) < _validFor));
            if (!isUsable) _walk = WalkAsync();   // returns at once: stores read on threads of their own
            return _walk!.WaitAsync(cancellationToken);
        }
    }

    private async Task<AvailableSpan[]> WalkAsync()
    {
        long started = time.GetTimestamp();
        IReadOnlyList<BlockRun> islands = await store.GetIslandsAsync(new BlockRange(0, long.MaxValue), TrustRank.Signed, stopping).ConfigureAwait(false);
        AvailableSpan[] spans = [.. islands.TakeLast(StatusReply.SpansMax).Select(i => new AvailableSpan(i.Range.First, i.Range.Last))];
        lock (_lock)
        {
            _takenAt = time.GetTimestamp();
            TimeSpan cost = time.GetElapsedTime(started) * CostShare;
            _validFor = cost > age ? cost : age;
        }

        return spans;
    }
}
