namespace OpSync.Grains.Documents;

/// <summary>A fencing token that gives one activation the right to send commands.</summary>
/// <remarks>
/// Before sending commands, an activation increments the stored epoch with a conditional write, so the later of two activations
/// of a grain wins. A frozen process resumes with activations that another silo may have replaced. After such a freeze, an
/// activation must write again before it sends any command: if it was replaced, the write fails.
/// <code>
/// silo 1   writes 7, commands   [ frozen ................... ]   writes: fails, ends
/// silo 2                              writes 8, commands ...
/// </code>
/// </remarks>
internal sealed class FencingEpoch(TimeProvider time)
{
    /// <summary>
    /// If an activation's timer has not run for this long, its process may have been frozen. No other silo can take over its
    /// grains sooner: failover takes at least 3.5 s with <c>cluster.fastFailover</c>, and 4 s without.
    /// </summary>
    public static readonly TimeSpan FrozenAfter = TimeSpan.FromSeconds(3);

    private long _renewedAt;
    private bool _isLost;

    /// <summary>The activation's clock.</summary>
    public TimeProvider Time => time;

    /// <summary>The epoch; 0 until this activation has incremented it.</summary>
    public long Value { get; private set; }

    /// <summary>True if another activation has written.</summary>
    public bool IsLost => _isLost;

    /// <summary>
    /// True if the activation may send commands: it has incremented the epoch and has not been frozen for
    /// <see cref="FrozenAfter"/> since.
    /// </summary>
    public bool IsHeld => Value > 0 && !_isLost && time.GetElapsedTime(_renewedAt) < FrozenAfter;

    /// <summary>Records that the activation's state was written with this epoch.</summary>
    public void OnWritten(long value)
    {
        Value = value;
        _renewedAt = time.GetTimestamp();
    }

    /// <summary>Records that another activation has written.</summary>
    public void MarkLost() => _isLost = true;

    /// <summary>
    /// Records that the activation's timer has run. Has no effect after a possible freeze, when only a write restores the epoch.
    /// </summary>
    public void Renew()
    {
        if (IsHeld) _renewedAt = time.GetTimestamp();
    }
}
