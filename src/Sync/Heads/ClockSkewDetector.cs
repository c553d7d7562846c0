namespace OpSync.Sync.Heads;

/// <summary>Tells a wrong clock of ours from old messages. Every new block that bears the right signature is refused for its
/// time, one after the other.</summary>
public sealed class ClockSkewDetector
{
    private const int BlocksMin = 3;

    private ulong _latest;
    private int _blocks;

    /// <summary>Seconds by which the blocks are ahead of our clock, or behind it if negative; null if nothing is wrong.</summary>
    public long? Ahead { get; private set; }

    /// <summary>A signed block was refused for its time.</summary>
    public void OnRejected(ulong timestamp, long unixSeconds)
    {
        if (timestamp <= _latest) return;   // somebody repeats what is old
        _latest = timestamp;
        if (++_blocks >= BlocksMin) Ahead = (long)timestamp - unixSeconds;
    }

    /// <summary>A signed block came in time.</summary>
    public void OnAccepted() => (_blocks, Ahead) = (0, null);
}
