using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Of two services for one fleet, one tells of its troubles.</summary>
/// <remarks>
/// The second one keeps a trouble to itself as long as it hears the first one and that one has told of it. In doubt both tell:
/// <code>
/// the first has told of it within 15 s    the second says nothing, also at the end
/// the first does not see it, or no more   the second tells of it after 15 s, if it goes on here
/// nothing is heard of the first           the second tells of all that goes on, and goes on alone
/// </code>
/// What is not well with a service itself, such as its disk, each tells.
/// </remarks>
/// <param name="suppressed">Those that were kept back before a restart.</param>
/// <param name="start">Time since some start.</param>
internal sealed class PairAlertDeduplicator(IEnumerable<Incident> suppressed, TimeSpan start)
{
    /// <summary>The first one looks every 5 s, and may be patient for a little longer.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    private static readonly string[] SharedChainCodes =
        ["chainSilent", "blocksLate", "sourceSilent", "sourceStopped", "sourceLate", "sourceElsewhere", "sourcesDiffer"];

    private readonly Dictionary<long, (Incident Incident, TimeSpan Since, TimeSpan? ToldAt)> _suppressed =
        suppressed.ToDictionary(static i => i.Id, i => (i, start, (TimeSpan?)null));

    /// <summary>Ids of those that are kept back.</summary>
    public long[] Suppressed => [.. _suppressed.Keys];

    /// <summary>What somebody was told of, and was not told that it is over: for the other service.</summary>
    public string[] GetAlertedKeys(IEnumerable<Incident> incidents) =>
        [.. incidents.Where(i => i.Ended is null && IsShared(i) && !_suppressed.ContainsKey(i.Id)).Select(KeyOf)];

    /// <summary>Takes incidents that have begun or ended.</summary>
    /// <param name="other">How the second service stands; null without one.</param>
    /// <param name="clock">Time since some start.</param>
    /// <returns>Those to tell now, also earlier ones that were kept back.</returns>
    public List<Incident> Filter(IReadOnlyList<Incident> changed, PairReport? other, TimeSpan clock)
    {
        List<Incident> toSend = [];
        foreach (Incident incident in changed)
        {
            if (incident.Ended is null && other is { IsSecond: true } && IsShared(incident))
                _suppressed[incident.Id] = (incident, clock, null);
            else if (incident.Ended is null || !_suppressed.Remove(incident.Id)) toSend.Add(incident);
        }

        foreach ((Incident incident, TimeSpan since, TimeSpan? alertedAt) in _suppressed.Values.ToArray())
        {
            bool isPrimaryReachable = other is { IsSecond: true };
            TimeSpan? last = isPrimaryReachable && other!.Told.Contains(KeyOf(incident)) ? clock : alertedAt;
            _suppressed[incident.Id] = (incident, since, last);
            bool isSuppressed = isPrimaryReachable && clock - last < GracePeriod       // it may end here a moment later than there
                || other is not null && clock - since < GracePeriod;  // after a start, nothing was heard of it yet
            if (!isSuppressed && _suppressed.Remove(incident.Id)) toSend.Add(incident);
        }

        return toSend;
    }

    private static bool IsShared(Incident incident) => incident.Node is not null || SharedChainCodes.Contains(incident.Code);

    /// <summary>Both services give nodes and chains the same names.</summary>
    private static string KeyOf(Incident incident) => $"{incident.Code} {incident.ChainId} {incident.Node}";
}
