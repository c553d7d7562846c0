namespace OpSync.Sync.Nodes;

/// <summary>Decides which execution client whoever watches over it may restart: one that is stuck on a block that others have
/// passed, and one at a time.</summary>
/// <remarks>
/// <code>
/// asked for a stuck one ──► "restart it", for a minute ──► nothing, until it is at the tip, or for a quarter of an hour
/// </code>
/// </remarks>
/// <param name="restarts">When each was restarted last. It must be stored before it is told.</param>
public sealed class StuckClientRestartPolicy(IReadOnlyDictionary<string, Instant> restarts)
{
    /// <summary>So long the answer stays: probes want to hear it several times. Then the client may start in peace.</summary>
    public static readonly TimeSpan SignalDuration = TimeSpan.FromMinutes(1);

    /// <summary>After so long, the next one may be restarted, also if this one is not back.</summary>
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromMinutes(15);

    /// <summary>If a restart did not help, the next one comes so much later.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromHours(1);

    private readonly HashSet<string> _recovered = [];

    /// <summary>When each was restarted last, of those that may not be restarted again yet.</summary>
    public IReadOnlyDictionary<string, Instant> Restarts { get; private set; } = restarts;

    /// <summary>The one that is being restarted, or null.</summary>
    public string? Current(IReadOnlyList<FleetNode> fleet, Instant now)
    {
        foreach (FleetNode node in fleet.Where(static f => f.IsAtTarget)) _recovered.Add(node.Name);
        return Restarts.Where(r => IsWithin(r.Value, RecoveryTimeout, now) && !_recovered.Contains(r.Key))
            .Select(static r => r.Key)
            .FirstOrDefault();
    }

    /// <summary>Whether a client should be restarted now.</summary>
    /// <param name="isFree">False while other nodes are restarted in turn.</param>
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
