namespace OpSync.Sync.Storing;

/// <summary>
/// Delays a large deletion by a changed retention policy, so that a typo can be corrected before data is lost.
/// </summary>
public sealed class RetentionChangeDelay
{
    public static readonly TimeSpan Delay = TimeSpan.FromMinutes(10);

    /// <summary>Largest deletion that is not delayed. Routine pruning deletes about a minute of blocks at a time.</summary>
    public const ulong ImmediateBlocksMax = 1_000;

    private RetentionPolicy? _policy;
    private TimeSpan? _since;

    /// <summary>Records the current policy. A different policy restarts the delay.</summary>
    /// <param name="isChanged">False for a policy that is not delayed: that of a new store, or one that already applied.</param>
    /// <param name="now">Monotonic time.</param>
    public void Observe(RetentionPolicy? policy, bool isChanged, TimeSpan now)
    {
        if (policy != _policy)
        {
            _policy = policy;
            _since = isChanged ? now : null;
        }
    }

    /// <summary>Returns the policy while its delay lasts; otherwise null.</summary>
    public RetentionPolicy? Delayed(TimeSpan now) => now - _since < Delay ? _policy : null;

    /// <summary>Returns how long a deletion of this many blocks must still wait, or null if it may start.</summary>
    public TimeSpan? Remaining(ulong blocks, TimeSpan now) =>
        blocks > ImmediateBlocksMax && now - _since < Delay ? _since + Delay - now : null;
}
