using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.SimulationKit.Following;

/// <summary>Reports scripted client statuses as a node's runner does: repeatedly, because fork choice lets them expire.</summary>
internal sealed class ScriptedClients(Follower follower)
{
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromSeconds(30);

    private readonly OrderedDictionary<string, (ClientHeadStatus Status, Instant At)> _latest = [];

    public void Report(ClientHeadStatus status, Instant now)
    {
        _latest[status.Node] = (status, now);
        follower.Reconciler.OnClientStatus(status, now);
    }

    /// <summary>Repeats the statuses that are due. The clock of a restarted process may be earlier.</summary>
    public void Repeat(Instant now)
    {
        foreach ((ClientHeadStatus status, Instant at) in _latest.Values.ToArray())
        {
            if ((now - at).Duration() >= RepeatInterval) Report(status, now);
        }
    }
}
