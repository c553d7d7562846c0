namespace OpSync.Contracts.Nodes;

/// <summary>Identifies an operator decision of an HA pair.</summary>
/// <param name="Subject">The part that the decision sets.</param>
/// <param name="Node">Name of the node; empty for the fleet-wide pause.</param>
public readonly record struct DecisionKey(DecisionSubject Subject, string Node)
{
    private static readonly DecisionSubject[] NodeSubjects =
        [DecisionSubject.Definition, DecisionSubject.Pause, DecisionSubject.Drain];

    /// <summary>The key of the fleet-wide pause.</summary>
    public static DecisionKey FleetPause => new(DecisionSubject.FleetPause, "");

    /// <summary>The key's format in messages and documents.</summary>
    public string Text => PrefixOf(Subject) + Node;

    /// <summary>True if the node's grain stores the result of the decision; otherwise the fleet's grain does.</summary>
    public bool IsStoredInNode => Subject is DecisionSubject.Definition or DecisionSubject.Pause;

    /// <summary>Returns the key of a node's definition.</summary>
    public static DecisionKey DefinitionOf(string node) => new(DecisionSubject.Definition, node);

    /// <summary>Returns the key of a node's individual pause.</summary>
    public static DecisionKey PauseOf(string node) => new(DecisionSubject.Pause, node);

    /// <summary>Returns the key of a node's drain.</summary>
    public static DecisionKey DrainOf(string node) => new(DecisionSubject.Drain, node);

    /// <summary>Parses <see cref="Text"/>. Returns null for an unknown subject or an invalid name.</summary>
    public static DecisionKey? Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text == FleetPause.Text) return FleetPause;
        foreach (DecisionSubject subject in NodeSubjects)
        {
            string prefix = PrefixOf(subject);
            if (!text.StartsWith(prefix, StringComparison.Ordinal)) continue;
            string node = text[prefix.Length..];
            return NodeGrainKey.IsValidName(node) ? new DecisionKey(subject, node) : null;
        }

        return null;
    }

    private static string PrefixOf(DecisionSubject subject) => subject switch
    {
        DecisionSubject.Definition => "node/",
        DecisionSubject.Pause => "pause/",

        // Has no slash, so that older versions skip the key as an invalid name instead of applying it as a pause.
        DecisionSubject.Drain => "drain:",
        DecisionSubject.FleetPause => "all",
    };
}
