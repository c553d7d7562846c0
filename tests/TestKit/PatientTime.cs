namespace OpSync.TestKit;

/// <summary>
/// A real clock on which timeouts last at least <see cref="TimeoutMin"/>, so that they do not expire because the machine is busy.
/// Delays, periodic timers and the current time are unchanged.
/// </summary>
/// <remarks>
/// The owner of a timer shows its purpose. A <see cref="CancellationTokenSource"/> and a wait for a task's result are timeouts. A
/// wait for a task without a result is often a sleep that a signal can end early, so only <see cref="ForAllWaits"/> extends it.
/// </remarks>
internal sealed class PatientTime(TimeProvider inner, bool extendsAllWaits) : TimeProvider
{
    public static readonly TimeSpan TimeoutMin = TimeSpan.FromSeconds(30);

    /// <summary>A test sets a shorter timeout only to make it expire.</summary>
    private static readonly TimeSpan ExtendedFrom = TimeSpan.FromMilliseconds(100);

    public static PatientTime Instance { get; } = new(System, extendsAllWaits: false);

    /// <summary>For code that never sleeps in <see cref="Task.WaitAsync(TimeSpan, TimeProvider)"/>, such as a gateway.</summary>
    public static PatientTime ForAllWaits { get; } = new(System, extendsAllWaits: true);

    public override long TimestampFrequency => inner.TimestampFrequency;

    public override long GetTimestamp() => inner.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => inner.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        IsTimeout(state)
            ? new ExtendedTimer(inner.CreateTimer(callback, state, Extend(dueTime), period))
            : inner.CreateTimer(callback, state, dueTime, period);

    private static TimeSpan Extend(TimeSpan timeout) => timeout >= ExtendedFrom && timeout < TimeoutMin ? TimeoutMin : timeout;

    /// <summary>The task of a wait is generic, with a private type for "no result". The task of a delay is not generic.</summary>
    private bool IsTimeout(object? owner) => owner switch
    {
        CancellationTokenSource => true,
        Task task when task.GetType().GenericTypeArguments is [var result] => extendsAllWaits || result.Name != "VoidTaskResult",
        _ => false,
    };

    private sealed class ExtendedTimer(ITimer timer) : ITimer
    {
        public bool Change(TimeSpan dueTime, TimeSpan period) => timer.Change(Extend(dueTime), period);

        public void Dispose() => timer.Dispose();

        public ValueTask DisposeAsync() => timer.DisposeAsync();
    }
}
