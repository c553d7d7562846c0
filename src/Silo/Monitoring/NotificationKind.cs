namespace OpSync.Silo.Monitoring;

/// <summary>What a receiver is told, and how long that is worth anything.</summary>
/// <param name="Name">For the log.</param>
/// <param name="WaitingMax">Notes that wait; beyond that the oldest one goes.</param>
/// <param name="GiveUpAfter">Nobody wants to hear of it later than this.</param>
internal sealed record NotificationKind(string Name, int WaitingMax, TimeSpan GiveUpAfter)
{
    public static NotificationKind Incidents { get; } = new("incidents", 256, TimeSpan.FromHours(1));

    /// <summary>Calls without a body. An old one would say that all works now: the next one takes its place.</summary>
    public static NotificationKind Heartbeats { get; } = new("signs of life", 1, TimeSpan.FromMinutes(1));
}
