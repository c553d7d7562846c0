using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Modules.Health.Monitoring;
using OpSync.Modules.Health.Rules;

namespace OpSync.Modules.Health.Tracking;

/// <summary>
/// Turns findings into incidents. An incident opens once a finding has outlasted its grace period, and resolves once the finding
/// has been absent for the resolve delay. An evaluation that lacks the inputs of a rule does not resolve its incident.
/// </summary>
/// <remarks>
/// <code>
/// findings   x x x x x x x x x x x . . x x . . . . . . . . .
/// incident   [ grace  ][ open                         ][delay] end time: the last x
/// </code>
/// </remarks>
/// <param name="document">The document that holds the incidents.</param>
internal sealed class IncidentTracker(HealthMonitorDocument document)
{
    public const int IncidentsMax = 1_024;

    private const int TextMax = 500;

    /// <summary>An incident whose finding recurs within this time stays open.</summary>
    private static readonly TimeSpan ResolveDelay = TimeSpan.FromMinutes(1);

    /// <summary>An incident stays critical this long, so that a value near the threshold does not notify repeatedly.</summary>
    private static readonly TimeSpan DowngradeDelay = TimeSpan.FromMinutes(10);

    /// <summary>Findings this soon after a restart may come from the startup itself or from persisted state.</summary>
    private static readonly TimeSpan StartupTime = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(7);

    /// <summary>
    /// An incident that starts within this time of an open one and has the same text is assigned the same cause.
    /// </summary>
    private static readonly TimeSpan SameCauseWindow = TimeSpan.FromMinutes(2);

    private readonly Dictionary<IncidentKey, TrackedProblem> _problems = FindOpen(document);
    private readonly DurationSet<IncidentKey, PendingFinding> _gracePeriods = new(
        document, document.Pending.ToDictionary(static p => new IncidentKey(p.Code, p.ChainId, p.Node, p.Range, p.Peer)),
        static p => p.Observed, pending => document.Pending = [.. pending.Values])
    {
        IsUpToDate = static (stored, current) => current.Observed - stored.Observed < ObservedTime.Resolution,
    };

    private TimeSpan _evaluatedAt;
    private TimeSpan? _startedAt;

    /// <summary>Health status at the last evaluation.</summary>
    public HealthSummary Summary { get; private set; } = new();

    /// <summary>Findings of the last evaluation that are unplanned and still within their grace period.</summary>
    public IReadOnlyList<HealthFinding> Pending { get; private set; } = [];

    /// <summary>Ids of the incidents that were open before a restart and may have cleared in the meantime.</summary>
    public IEnumerable<long> Unconfirmed =>
        _problems.Values.Where(static t => t.IsUnconfirmed).Select(static t => t.Incident!.Id);

    /// <summary>
    /// Lists the open incidents and those resolved within the last week, newest first. An incident that the last evaluation did
    /// not find is listed as resolved, although it may recur.
    /// </summary>
    public Incident[] List(DateTimeOffset now) =>
    [
        .. document.Incidents.Where(i => i.Ended is null || i.Ended >= now - AgeMax).OrderByDescending(static i => i.Id)
            .Select(i => document.Cleared.TryGetValue(i.Id, out DateTimeOffset ended) ? i with { Ended = ended } : i),
    ];

    /// <summary>Applies the findings of an evaluation. Of two findings with the same key, the first counts.</summary>
    /// <param name="now">Wall-clock time, for display.</param>
    /// <param name="clock">Monotonic time, for measuring durations.</param>
    /// <param name="isUnknown">Returns true if the evaluation lacked the inputs to check an incident.</param>
    /// <param name="nodes">Names of all nodes; null if they are unknown.</param>
    /// <returns>The incidents that opened, changed severity or resolved as a result.</returns>
    public List<Incident> Update(
        IEnumerable<HealthFinding> findings, DateTimeOffset now, TimeSpan clock, Func<Incident, bool>? isUnknown = null,
        HashSet<string>? nodes = null)
    {
        TimeSpan previous = _evaluatedAt;
        _evaluatedAt = clock;
        _startedAt ??= clock;
        HealthFinding[] distinct = [.. findings.DistinctBy(static f => f.Key)];
        List<Incident> changed = ResolveDisprovedWarnings(distinct, now, clock);
        OrderedDictionary<IncidentKey, HealthFinding> seen = Track(distinct, now, clock);
        changed.AddRange(OpenOrUpdate(seen, now, clock));
        Pending = [.. seen.Where(s => _problems[s.Key].Incident is null && !s.Value.IsPlanned).Select(static s => s.Value)];
        SaveGracePeriods(seen.Values, clock);
        List<Incident> present = [.. seen.Keys.Select(k => _problems[k].Incident).OfType<Incident>()];
        foreach ((IncidentKey key, TrackedProblem problem) in _problems.Where(t => !seen.ContainsKey(t.Key)).ToArray())
        {
            // Missing inputs do not bring back a problem that an evaluation has found absent.
            bool isStarting = problem.IsUnconfirmed && clock - _startedAt < StartupTime;
            bool wasPresent = isStarting || problem.SeenLast == previous;
            if (wasPresent && problem.Incident is { } held && isUnknown?.Invoke(held) == true)
            {
                problem.SeenAt = now;
                problem.SeenLast = clock;
                if (!problem.IsUnconfirmed) present.Add(held);
            }
            else
            {
                MarkCleared(problem, now);
            }

            if (wasPresent) MarkIfRemoved(problem, nodes);
            if (Expire(key, problem, now, clock) is { } resolved) changed.Add(resolved);
        }

        Summary = new HealthSummary
        {
            Count = Incidents.GroupByCause(present.Where(static i => i.Level > Severity.Notice)).Count(),
            Troubles =
            [
                .. present.OrderByDescending(static i => i.Level).ThenBy(static i => i.Cause ?? i.Id)
                    .ThenBy(static i => Incidents.SortKeyOf(i.Node ?? ""), StringComparer.Ordinal)
                    .Take(HealthSummary.ProblemsMax),
            ],
        };
        if (changed.Count > 0) document.MarkChanged();
        return changed;
    }

    /// <summary>Adds outages to the history, or extends the incidents that have a part of them. Idempotent.</summary>
    /// <returns>The added incidents, which are already resolved.</returns>
    public List<Incident> RecordOutages(IEnumerable<PastOutage> outages, DateTimeOffset now)
    {
        List<Incident> added = [];
        foreach (PastOutage outage in outages.Where(o => o.IsReportable(now)))
        {
            List<Incident> parts = document.Incidents.FindAll(outage.Includes);
            foreach (Incident part in parts) Extend(part, outage);
            if (parts.Exists(i => i.Level == outage.Level) || !EnsureCapacity(now)) continue;
            long id = ++document.LastId;
            Incident incident = new()
            {
                Id = id,
                Cause = id,
                Code = outage.Condition.Code,
                Level = outage.Level,
                Text = outage.Text,
                Began = outage.Began,
                Ended = outage.Ended,
            };
            document.Incidents.Add(incident);
            document.MarkChanged();
            added.Add(incident);
        }

        return added;
    }

    private void Extend(Incident incident, PastOutage outage)
    {
        Incident extended = outage.Extend(incident);
        if (extended == incident) return;
        if (_problems.GetValueOrDefault(KeyOf(incident)) is { } problem && problem.Incident?.Id == incident.Id)
            problem.Incident = extended;
        document.Incidents[document.Incidents.FindIndex(i => i.Id == incident.Id)] = extended;
        document.MarkChanged();
    }

    /// <summary>
    /// Resolves the warnings of problems that have become minor, and makes their notices due. Neither the resolve delay nor the
    /// grace period applies, because the problem persists and would have no incident meanwhile.
    /// </summary>
    /// <returns>The resolved warnings.</returns>
    private List<Incident> ResolveDisprovedWarnings(HealthFinding[] findings, DateTimeOffset now, TimeSpan clock)
    {
        List<Incident> resolved = [];
        foreach (HealthFinding finding in findings.Where(static f => f.ResolvesWarning))
        {
            if (_problems.GetValueOrDefault(finding.Key) is not { Incident: { Level: > Severity.Notice } warning } problem)
                continue;
            resolved.Add(Resolve(problem, warning, now));
            _problems[finding.Key] = new TrackedProblem(now) { BeganAt = clock - finding.GracePeriod };
        }

        return resolved;
    }

    /// <summary>Records that the findings' problems are present, and returns the finding of each.</summary>
    private OrderedDictionary<IncidentKey, HealthFinding> Track(HealthFinding[] findings, DateTimeOffset now, TimeSpan clock)
    {
        OrderedDictionary<IncidentKey, HealthFinding> seen = [];
        foreach (HealthFinding finding in findings)
        {
            seen.Add(finding.Key, finding);
            if (!_problems.TryGetValue(finding.Key, out TrackedProblem? problem))
            {
                DateTimeOffset began = finding.Since < now ? finding.Since.Value : now;
                _problems.Add(finding.Key, problem = new TrackedProblem(began) { BeganAt = clock - (now - began) });
            }

            TimeSpan resumedFrom = clock - ResumeGracePeriod(finding);
            if (resumedFrom < problem.BeganAt) problem.BeganAt = resumedFrom;

            // The time for which a problem was only minor does not count toward the grace period of its warning.
            // After a restart, only the stored notice shows that.
            if (finding.Condition == Conditions.PairMismatch && problem.Incident?.Level == Severity.Notice)
                problem.MinorAt ??= clock;
            if (finding.ResolvesWarning) problem.MinorAt = clock;
            else if (clock - problem.MinorAt < finding.GracePeriod) seen[finding.Key] = finding with { IsMinor = true };

            if (problem.Incident is { } recurring && document.Cleared.Remove(recurring.Id)) document.MarkChanged();
            problem.SeenAt = finding.Until ?? now;
            problem.SeenLast = clock;
            if (clock - _startedAt >= StartupTime) problem.IsUnconfirmed = false;
        }

        return seen;
    }

    /// <summary>Returns how long a finding was observed before the restart; zero if it was not, or was resumed before.</summary>
    private TimeSpan ResumeGracePeriod(HealthFinding finding)
    {
        // Time in maintenance must not count toward the usual grace period, which applies until the drains are known again.
        TimeSpan limit = finding.GracePeriod - ObservedTime.ConfirmationTime;
        if (limit <= TimeSpan.Zero || _gracePeriods.Resume(finding.Key, p => finding.IsPlanned || !p.IsPlanned) is not { } stored)
            return TimeSpan.Zero;
        return stored.Observed < limit ? stored.Observed : limit;
    }

    private void SaveGracePeriods(IEnumerable<HealthFinding> findings, TimeSpan clock)
    {
        foreach (HealthFinding found in findings.Where(f => _problems[f.Key].Incident is null).Take(IncidentsMax))
        {
            TimeSpan observed = clock - _problems[found.Key].BeganAt;
            if (observed < ObservedTime.Resolution || observed > found.GracePeriod) continue;
            if (found.GracePeriod == HealthFinding.KeepOpenOnly) continue;
            PendingFinding entry = new(found.Code, found.ChainId, found.Node, found.Range, found.Peer, found.IsPlanned, observed);
            _gracePeriods.Record(found.Key, entry, observed, clock);
        }

        _gracePeriods.CompleteEvaluation(clock);
    }

    /// <summary>Returns the incidents that opened or changed severity.</summary>
    private List<Incident> OpenOrUpdate(OrderedDictionary<IncidentKey, HealthFinding> seen, DateTimeOffset now, TimeSpan clock)
    {
        List<Incident> changed = [];
        HashSet<string> lasting =
        [
            .. from finding in seen.Values
               let tracked = _problems[finding.Key]
               where tracked.Incident is null && clock - tracked.BeganAt >= finding.GracePeriod
               select finding.Cause,
        ];

        // A finding with the same cause as one that has outlasted its grace period is reported with it, however new it is.
        foreach ((IncidentKey key, HealthFinding finding) in seen)
        {
            TrackedProblem problem = _problems[key];
            if (finding.Level == Severity.Critical)
            {
                problem.CriticalAt = clock;
                problem.CriticalFinding = finding;
            }

            if (problem.Incident is not { } known)
            {
                bool isDue = finding.IsPlanned ? clock - problem.BeganAt >= finding.GracePeriod : lasting.Contains(finding.Cause);
                if (isDue && EnsureCapacity(now)) changed.Add(Begin(problem, finding));
                continue;
            }

            // Clamp a start time in the future, which was recorded by a clock that was ahead.
            Incident current = WithFinding(known.Began > now ? known with { Began = now } : known, finding);
            current = current with { NodeRemoved = false };

            // Notices are not sent, so an incident that became one again would never be reported as resolved.
            if (finding.IsMinor) current = current with { Level = known.Level };
            if (clock - problem.CriticalAt < DowngradeDelay) current = current with { Level = Severity.Critical };
            Replace(problem, current);
            if (current.Level != known.Level) changed.Add(current);
        }

        return changed;
    }

    /// <summary>Records the end of a problem that the evaluation has found absent.</summary>
    private void MarkCleared(TrackedProblem problem, DateTimeOffset now)
    {
        if (problem.Incident is not { } incident) return;
        if (document.Cleared.TryAdd(incident.Id, problem.SeenAt ?? now)) document.MarkChanged();

        // The last finding may describe only the recovery.
        if (incident.Level == Severity.Critical && problem.CriticalFinding is { } worst)
            Replace(problem, WithFinding(incident, worst));
    }

    private void MarkIfRemoved(TrackedProblem problem, HashSet<string>? nodes)
    {
        if (problem.Incident is { Node: { } node } incident && nodes is not null)
            Replace(problem, incident with { NodeRemoved = !nodes.Contains(node) });
    }

    /// <summary>Stops tracking an absent problem, after the resolve delay if it has an incident.</summary>
    /// <returns>The incident, if it was resolved.</returns>
    private Incident? Expire(IncidentKey key, TrackedProblem problem, DateTimeOffset now, TimeSpan clock)
    {
        if (problem.SeenAt is null)
        {
            // The incident opened before a restart, so its resolve delay starts now.
            problem.SeenAt = now;
            problem.SeenLast = clock;
        }

        if (problem.Incident is not null && clock - problem.SeenLast < ResolveDelay) return null;
        _problems.Remove(key);
        return problem.Incident is { } open ? Resolve(problem, open, now) : null;
    }

    /// <summary>Ends an incident at the time of its last finding.</summary>
    private Incident Resolve(TrackedProblem problem, Incident open, DateTimeOffset now)
    {
        DateTimeOffset seenAt = document.Cleared.Remove(open.Id, out DateTimeOffset cleared) ? cleared : problem.SeenAt ?? now;
        DateTimeOffset ended = seenAt < now ? seenAt : now;
        Incident resolved = open with { Began = open.Began < ended ? open.Began : ended, Ended = ended };
        Replace(problem, resolved);
        return resolved;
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
        Incident? other = _problems.Values.Where(t => t.SeenLast == _evaluatedAt)
            .Select(static t => t.Incident).OfType<Incident>()
            .FirstOrDefault(i => (i.Began - incident.Began).Duration() <= SameCauseWindow && CauseOf(i) == CauseOf(incident));
        incident = incident with { Cause = other?.Cause ?? incident.Id };
        document.Incidents.Add(problem.Incident = incident);
        return incident;
    }

    /// <summary>Returns the incident updated with the latest finding.</summary>
    private static Incident WithFinding(Incident incident, HealthFinding finding) => incident with
    {
        Level = finding.Level,
        Range = finding.Range,
        Text = Redactor.Redact(finding.Text) is var text && text.Length > TextMax ? text[..TextMax] + "…" : text,
        Advice = finding.Advice,
    };

    private void Replace(TrackedProblem problem, Incident incident)
    {
        if (incident == problem.Incident) return;
        document.Incidents[document.Incidents.FindIndex(i => i.Id == incident.Id)] = incident;
        problem.Incident = incident;
    }

    /// <summary>
    /// Removes expired incidents or, if the list is still full, the oldest resolved one. While the list is full of open
    /// incidents, no new one is recorded.
    /// </summary>
    /// <remarks>
    /// Runs only when an incident opens, which takes a grace period, so a clock that is months ahead for a few seconds deletes
    /// nothing.
    /// </remarks>
    private bool EnsureCapacity(DateTimeOffset now)
    {
        document.Incidents.RemoveAll(i => i.Ended < now - AgeMax);
        if (document.Incidents.Count < IncidentsMax) return true;
        int ended = document.Incidents.FindIndex(static i => i.Ended is not null);
        if (ended >= 0) document.Incidents.RemoveAt(ended);
        return ended >= 0;
    }

    /// <summary>
    /// Restores the incidents that were open when the document was written. An older version reported each stalled range
    /// separately; only one of those incidents is kept.
    /// </summary>
    private static Dictionary<IncidentKey, TrackedProblem> FindOpen(HealthMonitorDocument document)
    {
        Dictionary<IncidentKey, TrackedProblem> open = [];
        document.Incidents.RemoveAll(
            i => i.Ended is null && !open.TryAdd(KeyOf(i), new TrackedProblem(i.Began) { Incident = i, IsUnconfirmed = true }));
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

        /// <summary>The start time on the monotonic clock, as if there had been no downtime.</summary>
        public TimeSpan BeganAt { get; set; }

        public TimeSpan SeenLast { get; set; }

        public TimeSpan? CriticalAt { get; set; }

        /// <summary>When a finding last proved that the problem is only minor.</summary>
        public TimeSpan? MinorAt { get; set; }

        public HealthFinding? CriticalFinding { get; set; }

        public bool IsUnconfirmed { get; set; }

        /// <summary>Null during the grace period.</summary>
        public Incident? Incident { get; set; }
    }
}

/// <summary>A finding within its grace period, and how long it has been observed.</summary>
internal sealed record PendingFinding(
    string Code, ulong? ChainId, string? Node, string? Range, string? Peer, bool IsPlanned, TimeSpan Observed);
