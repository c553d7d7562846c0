namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>
/// Decides which execution client a supervisor may restart: one at a time, and only one stuck on a block that others have passed.
/// </summary>
/// <remarks>
/// <code>
/// stuck client is probed ──► restart signal for 1 minute ──► no signal until it is at the tip, or for 15 minutes
/// </code>
/// </remarks>
/// <param name="restarts">Last restart time of each client. Must be persisted before a restart is signaled.</param>
internal sealed class StuckClientRestartPolicy(IReadOnlyDictionary<string, Instant> restarts)
{
    /// <summary>How long the restart signal lasts, because liveness probes must fail several times.</summary>
    public static readonly TimeSpan SignalDuration = TimeSpan.FromMinutes(1);

    /// <summary>Time after which the next client may be restarted even if this one has not recovered.</summary>
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromMinutes(15);

    /// <summary>Minimum time between restarts of the same client.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromHours(1);

    private readonly HashSet<string> _recovered = [];

    /// <summary>Last restart time of each client that is still in its restart cooldown.</summary>
    public IReadOnlyDictionary<string, Instant> Restarts { get; private set; } = restarts;

    /// <summary>Returns the client that is being restarted, or null.</summary>
    public string? Current(IReadOnlyList<FleetNode> fleet, Instant now)
    {
        foreach (FleetNode node in fleet.Where(static f => f.IsAtTarget)) _recovered.Add(node.Name);
        return Restarts.Where(r => IsWithin(r.Value, RecoveryTimeout, now) && !_recovered.Contains(r.Key))
            .Select(static r => r.Key)
            .FirstOrDefault();
    }

    /// <summary>Whether a client should be restarted now.</summary>
    /// <param name="isFree">False during a rolling restart.</param>
    public bool ShouldRestart(string name, IReadOnlyList<FleetNode> fleet, bool isFree, Instant now)
    {
        if (Current(fleet, now) is { } current) return current == name && now - Restarts[name] < SignalDuration;
        FleetNode? node = fleet.FirstOrDefault(f => f.Name == name);
        bool isPassed = fleet.Any(f => f.ChainId == node?.ChainId && f.IsAtTip && f.Head?.Number > node.Head?.Number);
        if (!isFree || node is not { IsStuck: true } || !isPassed) return false;
        if (Restarts.TryGetValue(name, out Instant last) && IsWithin(last, RetryDelay, now)) return false;
        Restarts = Restarts.Where(r => r.Key != name && IsWithin(r.Value, RetryDelay, now)).Append(new(name, now)).ToDictionary();
        _recovered.Remove(name);
        return true;
    }

    private static bool IsWithin(Instant at, TimeSpan length, Instant now) => now - at < length;
}
