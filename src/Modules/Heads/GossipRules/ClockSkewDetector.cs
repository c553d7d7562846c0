namespace OpSync.Modules.Heads.GossipRules;

/// <summary>Detects clock skew: several consecutive, correctly signed blocks are rejected for their timestamps.</summary>
internal sealed class ClockSkewDetector
{
    private const int BlocksMin = 3;

    private ulong _latest;
    private int _blocks;

    /// <summary>Seconds by which the blocks are ahead of our clock (negative if behind); null without skew.</summary>
    public long? Ahead { get; private set; }

    /// <summary>Records a signed block that was rejected for its timestamp.</summary>
    public void OnRejected(ulong timestamp, long unixSeconds)
    {
        if (timestamp <= _latest) return;   // a replay
        _latest = timestamp;
        if (++_blocks >= BlocksMin) Ahead = (long)timestamp - unixSeconds;
    }

    /// <summary>Records an accepted block.</summary>
    public void OnAccepted()
    {
        _blocks = 0;
        Ahead = null;
    }
}
