namespace OpSync.Contracts.Monitoring;

/// <summary>A kind of problem that OpSync reports as an incident. <see cref="Conditions"/> lists all of them.</summary>
/// <param name="Code">The incident code. It never changes once released.</param>
/// <param name="Severity">The severity, unless <see cref="CriticalWhen"/> applies. Notices are not sent to receivers.</param>
/// <param name="Summary">One sentence for the runbook and the Prometheus alert.</param>
/// <param name="Advice">What the operator can do. Also the incident's advice, unless the health rule has a specific one.</param>
public sealed record Condition(string Code, Severity Severity, string Summary, string Advice)
{
    /// <summary>Completes the sentence "Critical when …"; null if the severity is fixed.</summary>
    public string? CriticalWhen { get; init; }

    /// <summary>Completes the sentence "Only a notice when …"; null if that is never the case.</summary>
    public string? NoticeWhen { get; init; }

    /// <summary>Name of the Prometheus alert. It is derived from the code, unless it was released under another name.</summary>
    public string Alert { get => field ?? $"OpSync{char.ToUpperInvariant(Code[0])}{Code[1..]}"; init; }

    /// <summary>
    /// True if both instances of an HA pair observe the problem, so that only one notifies. Implied for incidents of a node.
    /// </summary>
    public bool IsShared { get; init; }
}
