namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>The first violation of one rule in a run.</summary>
/// <param name="Rule">What went wrong, without names and numbers, so that equal failures of different seeds match.</param>
/// <param name="TimelineCount">Length of the run's timeline at that moment.</param>
internal sealed record Violation(string Guarantee, string Rule, int At, string Detail, int TimelineCount)
{
    public override string ToString() => $"{Guarantee} at {At} s: {Rule}: {Detail}";
}

/// <summary>Collects the violations that the oracles find.</summary>
internal sealed class ViolationLog(ServiceWorld world)
{
    /// <summary>The load balancer and the operator poll once a second, so they see a change that much later.</summary>
    public const int PollDelay = 1;

    /// <summary>A state that is right for this long, or for as long as its deadline, has stopped flapping.</summary>
    private const int StableSeconds = 30;

    private readonly Dictionary<(string Rule, object? Where, object? What), Episode> _wrong = [];
    private readonly List<Violation> _all = [];

    public IReadOnlyList<Violation> All => _all;

    /// <summary>Records that a state is wrong in this second, and fails once that has lasted longer than allowed.</summary>
    /// <param name="where">The instance or the load balancer, if any.</param>
    public void FailAfter(int seconds, string guarantee, string rule, object? where, Replica? replica)
    {
        bool isContinued = _wrong.TryGetValue((rule, where, replica), out Episode known)
            && Continues(known, seconds, e => IsRelevant(e, guarantee, where, replica));
        Episode episode = isContinued ? new(known.Since, world.Now, known.Seconds) : new(world.Now, world.Now, Seconds: 0);
        if (isContinued && known.Last < world.Now) episode.Seconds++;
        _wrong[(rule, where, replica)] = episode;
        if (episode.Seconds > seconds + PollDelay) Fail(guarantee, rule, $"{replica?.Name} since {episode.Since} s, {where}");
    }

    public void Fail(string guarantee, string rule, string detail)
    {
        if (!_all.Exists(v => v.Rule == rule)) _all.Add(new Violation(guarantee, rule, world.Now, detail, world.Timeline.Count));
    }

    /// <summary>Only the health checks of a replica depend on the other replicas.</summary>
    private static bool IsRelevant(ServiceEvent e, string guarantee, object? where, Replica? replica)
    {
        int? chain = replica?.Plan.Chain ?? (where as Oracles.AlertOracle.Symptom)?.Chain;
        if (chain is null || !(e.TargetsChain || e.TargetsReplica)) return true;
        if (e.Chain != chain) return false;
        return e.TargetsChain || guarantee is "G4" or "G5" or "G12" || replica?.Events.Contains(e) == true;
    }

    /// <summary>A state that is briefly right keeps its deadline, unless an event has given it a new cause since.</summary>
    private bool Continues(Episode episode, int deadline, Func<ServiceEvent, bool> isRelevant)
    {
        int rightSeconds = world.Now - episode.Last - 1;
        if (rightSeconds <= 0) return true;

        bool hasNewCause = Array.Exists(world.Plan.Events, e => (IsRecent(e.At) || IsRecent(e.End)) && isRelevant(e));
        return rightSeconds < Math.Min(deadline, StableSeconds) && !hasNewCause;

        bool IsRecent(int second) => episode.Last <= second && second <= world.Now;
    }

    /// <param name="Seconds">Number of wrong seconds after the first.</param>
    private record struct Episode(int Since, int Last, int Seconds);
}
