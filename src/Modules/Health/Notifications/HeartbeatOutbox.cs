namespace OpSync.Modules.Health.Notifications;

/// <summary>Holds the latest heartbeat until it is delivered or expires.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class HeartbeatOutbox(TimeProvider time) : IOutbox
{
    /// <summary>A stale heartbeat would falsely signal health.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    private const long None = long.MinValue;

    private long _createdAt = None;

    public string Name => "heartbeats";

    public void Add() => Volatile.Write(ref _createdAt, time.GetTimestamp());

    public Notification? Next() => Volatile.Read(ref _createdAt) is not None and var at && time.GetElapsedTime(at) < Lifetime
        ? new Notification([], _ => Interlocked.CompareExchange(ref _createdAt, None, at)) : null;
}
