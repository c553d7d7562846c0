using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>Counts the recent restarts that rolling restarts caused, so that they are not taken for a crash loop.</summary>
internal sealed class PlannedRestartTracker
{
    private readonly Queue<(string Name, Instant At)> _ended = [];
    private string[] _current = [];

    /// <summary>Records the nodes that are being restarted now.</summary>
    public void Update(string[] restarting, Instant now)
    {
        foreach (string name in _current.Except(restarting)) _ended.Enqueue((name, now));
        _current = restarting;
        while (_ended.TryPeek(out var oldest) && now - oldest.At > NodeDriver.RestartWindow) _ended.Dequeue();
    }

    /// <summary>Returns each node's name once per restart.</summary>
    public string[] List() => [.. _ended.Select(static e => e.Name), .. _current];
}
