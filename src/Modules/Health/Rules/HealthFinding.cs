using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>A problem found by one health evaluation. It becomes an incident once it outlasts its grace period.</summary>
/// <param name="Condition">The kind of problem, from <see cref="Conditions"/>.</param>
/// <param name="Text">Human-readable description of the problem and its cause.</param>
internal sealed record HealthFinding(Condition Condition, string Text)
{
    /// <summary>An endless grace period: the finding opens no incident, but keeps an open one from resolving.</summary>
    public static readonly TimeSpan KeepOpenOnly = TimeSpan.MaxValue;

    public string Code => Condition.Code;

    /// <summary>True if the condition's <see cref="Condition.CriticalWhen"/> applies.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>True if the condition's <see cref="Condition.NoticeWhen"/> applies.</summary>
    public bool IsMinor { get; init; }

    /// <summary>True for a minor finding that proves an open warning of its problem to be over.</summary>
    public bool ResolvesWarning { get; init; }

    public Severity Level => this switch
    {
        { IsUrgent: true, Condition.CriticalWhen: not null } => Severity.Critical,
        { IsMinor: true, Condition.NoticeWhen: not null } => Severity.Notice,
        _ => Condition.Severity,
    };

    /// <summary>Suggested action, by default the condition's. Set it to null if the text includes the action.</summary>
    public string? Advice { get; init; } = Condition.Advice;

    public ulong? ChainId { get; init; }

    public string? Node { get; init; }

    public string? Range { get; init; }

    public string? Peer { get; init; }

    /// <summary>Start time, if it is known more precisely than the time of detection.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>End time, if the problem is already over.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>How long the finding must persist before it is reported, so that transient problems are ignored.</summary>
    public TimeSpan GracePeriod { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// True if the finding only indicates a delay. During its grace period, the number of missing blocks is shown instead.
    /// </summary>
    public bool IsDelay { get; init; }

    /// <summary>
    /// True if the finding is expected for a while, as in maintenance. It is not shown during its grace period, and another
    /// finding with the same cause does not shorten that.
    /// </summary>
    public bool IsPlanned { get; init; }

    /// <summary>Findings with the same key are the same problem, regardless of their texts.</summary>
    public IncidentKey Key => new(Code, ChainId, Node, Range, Peer);

    /// <summary>Findings have the same cause if their code and text match, ignoring digits and the node or peer name.</summary>
    public string Cause => CauseOf(Code, Text, Node, Peer);

    /// <inheritdoc cref="Cause"/>
    public static string CauseOf(string code, string text, string? node, string? peer)
    {
        if (node is not null) text = text.Replace(node, "", StringComparison.Ordinal);
        if (peer is not null) text = text.Replace(peer, "", StringComparison.Ordinal);
        return $"{code} {string.Concat(text.Where(static c => !char.IsAsciiDigit(c)))}";
    }
}

/// <summary>
/// Identifies a problem across evaluations. The set of stalled ranges changes often, so they form a single problem of their
/// chain.
/// </summary>
internal readonly record struct IncidentKey
{
    public IncidentKey(string code, ulong? chainId, string? node, string? range, string? peer) =>
        Parts = (code, chainId, node, IsPerChain(code) ? null : range, peer);

    private (string Code, ulong? ChainId, string? Node, string? Range, string? Peer) Parts { get; }

    private static bool IsPerChain(string code) =>
        code == Conditions.RangeStalled.Code || code == Conditions.RangeUnverified.Code;
}
