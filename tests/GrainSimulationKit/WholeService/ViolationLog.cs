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

    private readonly Dictionary<(string Rule, object? Where, object? What), (int Since, int Last)> _wrong = [];
    private readonly List<Violation> _all = [];

    public IReadOnlyList<Violation> All => _all;

    /// <summary>Records that a state is wrong in this second, and fails once that has lasted longer than allowed.</summary>
    /// <param name="where">The instance or the load balancer, if any.</param>
    public void FailAfter(int seconds, string guarantee, string rule, object? where, Replica? replica)
    {
        bool isContinued = _wrong.TryGetValue((rule, where, replica), out (int Since, int Last) known)
            && known.Last >= world.Now - 1;
        int since = isContinued ? known.Since : world.Now;
        _wrong[(rule, where, replica)] = (since, world.Now);
        if (world.Now - since > seconds + PollDelay) Fail(guarantee, rule, $"{replica?.Name} since {since} s, {where}");
    }

    public void Fail(string guarantee, string rule, string detail)
    {
        if (!_all.Exists(v => v.Rule == rule)) _all.Add(new Violation(guarantee, rule, world.Now, detail, world.Timeline.Count));
    }
}
