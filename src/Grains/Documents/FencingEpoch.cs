namespace OpSync.Grains.Documents;

/// <summary>The right of an activation to command others.</summary>
/// <remarks>
/// Before it commands others, an activation raises the stored epoch by conditional write. So of two activations of one grain, the
/// later one counts. A frozen process goes on where it stopped, with activations that another silo has replaced meanwhile. After
/// such a sleep, an activation must write again before it commands anybody: if it was replaced, the write fails.
/// <code>
/// silo 1   writes 7, commands   [ frozen ................... ]   writes: fails, ends
/// silo 2                              writes 8, commands ...
/// </code>
/// </remarks>
internal sealed class FencingEpoch(TimeProvider time)
{
    /// <summary>If an activation's timer did not run for this long, its process may have been frozen. No other silo gets its
    /// grains sooner: that takes at least 3.5 s with <c>cluster.fastFailover</c>, and 4 s without.</summary>
    public static readonly TimeSpan FrozenAfter = TimeSpan.FromSeconds(3);

    private long _renewedAt;
    private bool _isLost;

    /// <summary>The epoch; 0 until this activation has raised it.</summary>
    public long Value { get; private set; }

    /// <summary>True if another activation has written.</summary>
    public bool IsLost => _isLost;

    /// <summary>True if the activation may command others: it has raised the epoch, and has not slept for
    /// <see cref="FrozenAfter"/> since.</summary>
    public bool IsHeld => Value > 0 && !_isLost && time.GetElapsedTime(_renewedAt) < FrozenAfter;

    /// <summary>The activation's state was written with this epoch.</summary>
    public void OnWritten(long value)
    {
        Value = value;
        _renewedAt = time.GetTimestamp();
    }

    /// <summary>Another activation has written.</summary>
    public void MarkLost() => _isLost = true;

    /// <summary>The activation's timer has run. After too long a sleep this does not help: only a write does.</summary>
    public void Renew()
    {
        if (IsHeld) _renewedAt = time.GetTimestamp();
    }
}
