namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Counts the seconds under faults, and those in which an oracle skipped a check of any replica or instance.</summary>
internal sealed class OracleCoverage
{
    /// <summary>G11 applies only after all faults, and G14 has its own simulation.</summary>
    private static readonly string[] Guarantees =
        ["G1", "G2", "G2 tags", "G3", "G4", "G5", "G6", "G7", "G8", "G9", "G10", "G12", "G13"];

    /// <summary>A key without an exemption stands for any of them.</summary>
    private readonly Dictionary<(string Guarantee, Exemption? Exemption), long> _skippedSeconds = [];

    private readonly HashSet<(string Guarantee, Exemption? Exemption)> _skippedNow = [];
    private long _faultSeconds;

    /// <summary>Records an exemption if it applies, and returns whether it does.</summary>
    public bool Exempts(string guarantee, Exemption exemption, bool applies)
    {
        if (!applies) return false;

        _skippedNow.Add((guarantee, exemption));
        _skippedNow.Add((guarantee, null));
        return true;
    }

    /// <summary>Like <see cref="Exempts"/>, for each guarantee from G4 on.</summary>
    public bool ExemptsAllButHeads(Exemption exemption, bool applies) =>
        applies && Guarantees.SkipWhile(static g => g != "G4").All(guarantee => Exempts(guarantee, exemption, applies));

    public void EndSecond(bool hasFault)
    {
        if (hasFault)
        {
            _faultSeconds++;
            foreach (var key in _skippedNow) _skippedSeconds[key] = _skippedSeconds.GetValueOrDefault(key) + 1;
        }

        _skippedNow.Clear();
    }

    public void Add(OracleCoverage run)
    {
        _faultSeconds += run._faultSeconds;
        foreach (var (key, seconds) in run._skippedSeconds)
            _skippedSeconds[key] = _skippedSeconds.GetValueOrDefault(key) + seconds;
    }

    /// <summary>Returns the share of the time under faults in which no check of a guarantee was skipped.</summary>
    public double CheckedShare(string guarantee) => 1 - ShareOf(_skippedSeconds.GetValueOrDefault((guarantee, null)));

    public override string ToString() =>
        $"Checked without an exemption, of {_faultSeconds} s under faults:\n{string.Join('\n', Guarantees.Select(Describe))}";

    private string Describe(string guarantee)
    {
        IEnumerable<string> exemptions = _skippedSeconds.Where(s => s.Key.Guarantee == guarantee && s.Key.Exemption is not null)
            .OrderByDescending(static s => s.Value).Select(s => $"{s.Key.Exemption} {ShareOf(s.Value):0.0%}");
        return $"{guarantee,7} {CheckedShare(guarantee),6:0.0%}  {string.Join(", ", exemptions)}";
    }

    private double ShareOf(long seconds) => seconds / (double)Math.Max(1, _faultSeconds);
}
