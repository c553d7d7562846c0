namespace OpSync.Silo.Monitoring;

/// <summary>A type of notification and its delivery limits.</summary>
/// <param name="Name">Name for logging.</param>
/// <param name="WaitingMax">Queue capacity. When it is full, the oldest notification is dropped.</param>
/// <param name="GiveUpAfter">Age after which delivery is abandoned.</param>
internal sealed record NotificationKind(string Name, int WaitingMax, TimeSpan GiveUpAfter)
{
    public static NotificationKind Incidents { get; } = new("incidents", 256, TimeSpan.FromHours(1));

    /// <summary>Requests without a body. A stale heartbeat would falsely signal health, so the next one replaces it.</summary>
    public static NotificationKind Heartbeats { get; } = new("signs of life", 1, TimeSpan.FromMinutes(1));
}
