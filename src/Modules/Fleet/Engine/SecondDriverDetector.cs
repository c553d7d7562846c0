namespace OpSync.Modules.Fleet.Engine;

/// <summary>Detects another driver of a client that is configured to have none, without withholding a block.</summary>
/// <remarks>
/// Only heads above all previous ones count, because a client also lowers its heads by itself, for example in a crash. A faster
/// driver raises the unsafe head first. A slower one shows only when its safe or finalized head is ahead of OpSync's.
/// </remarks>
internal sealed class SecondDriverDetector
{
    /// <summary>Fewer changes may be an operator's action, or late calls of a replaced silo.</summary>
    private const int ChangesMin = 3;

    /// <summary>One in this many polls delays a forkchoice update: about one a minute.</summary>
    private const int PollsPerCheck = 6;

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan QuietMin = TimeSpan.FromMinutes(1);

    private readonly List<Instant> _changes = [];
    private (ulong Head, ulong Safe, ulong Finalized) _highest;
    private int _quietPolls = 1;

    /// <summary>True if the next poll should run between a payload and its forkchoice update.</summary>
    public bool IsCheckDue => _quietPolls % PollsPerCheck == 0 || IsSuspected;

    /// <summary>True if one of the latest polls has shown a change.</summary>
    public bool IsSuspected => _changes.Count > 0 && _quietPolls < PollsPerCheck;

    /// <summary>True until the changes have ceased for clearly longer than they were apart.</summary>
    public bool IsDetected(Instant now)
    {
        if (_changes.Count < ChangesMin) return false;
        TimeSpan span = _changes[^1] - _changes[0];
        return span < Window && now - _changes[^1] < QuietMin + span;
    }

    /// <summary>Records heads that OpSync has sent or seen.</summary>
    public void Record((ulong Head, ulong Safe, ulong Finalized) heads) => _highest =
        (Math.Max(_highest.Head, heads.Head), Math.Max(_highest.Safe, heads.Safe), Math.Max(_highest.Finalized, heads.Finalized));

    /// <param name="isComparable">False if a change since the last poll would be no evidence.</param>
    public void OnPolled((ulong Head, ulong Safe, ulong Finalized) heads, bool isComparable, Instant now)
    {
        var before = _highest;
        Record(heads);
        _quietPolls++;
        if (!isComparable || _highest == before) return;
        _quietPolls = 0;
        _changes.Add(now);
        if (_changes.Count > ChangesMin) _changes.RemoveAt(0);
    }
}
