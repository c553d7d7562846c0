using OpSync.Contracts.Monitoring;

namespace OpSync.Grains.Monitoring;

/// <summary>Makes incidents of findings: one begins once a finding has lasted, and ends once it has been
/// gone for a while.</summary>
/// <remarks>
/// <code>
/// findings   x x x x x x x x x x x . . x x . . . . . . . . .
/// incident   [patience][ begins                       ][calm] ends: the last x
/// </code>
/// </remarks>
/// <param name="document">Where incidents are kept.</param>
internal sealed class IncidentTracker(HealthMonitorDocument document)
{
    public const int IncidentsMax = 1_024;

    private const int TextMax = 500;

    /// <summary>What comes back within this time has not ended.</summary>
    private static readonly TimeSpan ResolveDelay = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(7);

    /// <summary>What begins within this time of something that goes on, and says the same, has its cause.</summary>
    private static readonly TimeSpan SameCauseWindow = TimeSpan.FromMinutes(2);

    private readonly Dictionary<IncidentKey, TrackedProblem> _problems = FindOpen(document);
    private TimeSpan _evaluatedAt;

    /// <summary>How all stood at the last look.</summary>
    public HealthSummary Summary { get; private set; } = new();

    /// <summary>What the last look found and has not lasted yet.</summary>
    public IReadOnlyList<HealthFinding> Pending { get; private set; } = [];

    /// <summary>What there is, and what has ended within the last week, the newest first. What the last look did not find has
    /// ended
    /// for a reader, though it may come back.</summary>
    public Incident[] List(DateTimeOffset now)
    {
        Dictionary<long, DateTimeOffset?> clearing = _problems.Values.Where(t => t.Incident is not null && t.SeenLast < _evaluatedAt)
            .ToDictionary(static t => t.Incident!.Id, static t => t.SeenAt);
        return [.. document.Incidents.Where(i => !(i.Ended < now - AgeMax)).OrderByDescending(static i => i.Id)
            .Select(i => clearing.TryGetValue(i.Id, out DateTimeOffset? ended) ? i with { Ended = ended } : i)];
    }

    /// <summary>Takes what a look found.</summary>
    /// <param name="now">The time of day, for people.</param>
    /// <param name="clock">Time since some start: what has lasted is measured by it.</param>
    /// <returns>The incidents that began or ended by it.</returns>
    public List<Incident> Update(IEnumerable<HealthFinding> findings, DateTimeOffset now, TimeSpan clock)
    {
        _evaluatedAt = clock;
        List<Incident> changed = [];
        OrderedDictionary<IncidentKey, HealthFinding> seen = [];
        HashSet<string> lasting = [];
        foreach (HealthFinding finding in findings)
        {
            if (!seen.TryAdd(finding.Key, finding)) continue;
            if (!_problems.TryGetValue(finding.Key, out TrackedProblem? problem))
            {
                DateTimeOffset began = finding.Since < now ? finding.Since.Value : now;
                _problems.Add(finding.Key, problem = new TrackedProblem(began) { BeganAt = clock - (now - began) });
            }

            (problem.SeenAt, problem.SeenLast) = (now, clock);
            if (problem.Incident is null && clock - problem.BeganAt >= finding.GracePeriod) lasting.Add(finding.Cause);
        }

        // What has the cause of something that has lasted is told with it, however new it is.
        foreach ((IncidentKey key, HealthFinding finding) in seen)
        {
            TrackedProblem problem = _problems[key];

            // Nothing begins later than now: the clock was ahead then.
            if (problem.Incident is { } known)
                Replace(problem, WithFinding(known.Began > now ? known with { Began = now } : known, finding));
            else if (lasting.Contains(finding.Cause) && EnsureCapacity(now)) changed.Add(Begin(problem, finding));
        }

        Pending = [.. seen.Where(s => _problems[s.Key].Incident is null).Select(static s => s.Value)];
        foreach ((IncidentKey key, TrackedProblem problem) in _problems.Where(t => !seen.ContainsKey(t.Key)).ToArray())
        {
            if (problem.SeenAt is null) (problem.SeenAt, problem.SeenLast) = (now, clock);   // from before a restart
            if (problem.Incident is not null && clock - problem.SeenLast < ResolveDelay) continue;
            _problems.Remove(key);
            if (problem.Incident is not { } open) continue;
            DateTimeOffset ended = problem.SeenAt.Value < now ? problem.SeenAt.Value : now;
            Replace(problem, open with { Began = open.Began < ended ? open.Began : ended, Ended = ended });
            changed.Add(problem.Incident);
        }

        Incident[] present = [.. seen.Keys.Select(k => _problems[k].Incident).OfType<Incident>()];
        Summary = new HealthSummary
        {
            Count = Incidents.GroupByCause(present.Where(static i => i.Level > Severity.Notice)).Count(),
            Troubles =
            [
                .. present.OrderByDescending(static i => i.Level).ThenBy(static i => i.Cause ?? i.Id)
                    .ThenBy(static i => Incidents.SortKeyOf(i.Node ?? ""), StringComparer.Ordinal).Take(HealthSummary.ProblemsMax),
            ],
        };
        return changed;
    }

    private Incident Begin(TrackedProblem problem, HealthFinding finding)
    {
        Incident incident = WithFinding(
            new Incident
            {
                Id = ++document.LastId,
                Code = finding.Code,
                ChainId = finding.ChainId,
                Node = finding.Node,
                Peer = finding.Peer,
                Text = "",
                Began = problem.Began,
            },
            finding);
        Incident? other = _problems.Values.Where(t => t.SeenLast == _evaluatedAt).Select(static t => t.Incident).OfType<Incident>()
            .FirstOrDefault(i => (i.Began - incident.Began).Duration() <= SameCauseWindow && CauseOf(i) == CauseOf(incident));
        incident = incident with { Cause = other?.Cause ?? incident.Id };
        document.Incidents.Add(problem.Incident = incident);
        return incident;
    }

    /// <summary>The incident as the latest finding has it.</summary>
    private static Incident WithFinding(Incident incident, HealthFinding finding) => incident with
    {
        Level = finding.Level,
        Range = finding.Range,
        Text = finding.Text.Length > TextMax ? finding.Text[..TextMax] + "…" : finding.Text,
        Advice = finding.Advice,
    };

    private void Replace(TrackedProblem problem, Incident incident)
    {
        if (incident == problem.Incident) return;
        document.Incidents[document.Incidents.FindIndex(i => i.Id == incident.Id)] = incident;
        problem.Incident = incident;
    }

    /// <summary>Forgets those that ended long ago, or else the oldest one that has ended. While all are open, no other is
    /// noted.</summary>
    /// <remarks>This is done when an incident begins, which takes a while: a clock that is months ahead for some seconds deletes
    /// nothing.</remarks>
    private bool EnsureCapacity(DateTimeOffset now)
    {
        document.Incidents.RemoveAll(i => i.Ended < now - AgeMax);
        if (document.Incidents.Count < IncidentsMax) return true;
        int ended = document.Incidents.FindIndex(static i => i.Ended is not null);
        if (ended >= 0) document.Incidents.RemoveAt(ended);
        return ended >= 0;
    }

    /// <summary>What was open when the document was written. An older version told of each stalled range by itself: one of them
    /// stands for all.</summary>
    private static Dictionary<IncidentKey, TrackedProblem> FindOpen(HealthMonitorDocument document)
    {
        Dictionary<IncidentKey, TrackedProblem> open = [];
        document.Incidents.RemoveAll(
            i => i.Ended is null && !open.TryAdd(KeyOf(i), new TrackedProblem(i.Began) { Incident = i }));
        return open;
    }

    private static string CauseOf(Incident incident) =>
        HealthFinding.CauseOf(incident.Code, incident.Text, incident.Node, incident.Peer);

    private static IncidentKey KeyOf(Incident incident) =>
        new(incident.Code, incident.ChainId, incident.Node, incident.Range, incident.Peer);

    private sealed class TrackedProblem(DateTimeOffset began)
    {
        public DateTimeOffset Began => began;

        public DateTimeOffset? SeenAt { get; set; }

        /// <summary>The same by the clock that only goes forward.</summary>
        public TimeSpan BeganAt { get; init; }

        public TimeSpan SeenLast { get; set; }

        /// <summary>Null while it has not lasted.</summary>
        public Incident? Incident { get; set; }
    }
}
