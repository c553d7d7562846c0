namespace OpSync.Grains.Monitoring;

/// <summary>Something that is not well at the moment of a look. It counts once it has lasted.</summary>
/// <param name="Code">Stable name of what is wrong.</param>
/// <param name="Text">What is wrong, and why, for a person.</param>
internal sealed record HealthFinding(string Code, Severity Level, string Text)
{
    /// <summary>What to do, if the text does not say it.</summary>
    public string? Advice { get; init; }

    public ulong? ChainId { get; init; }

    public string? Node { get; init; }

    public string? Range { get; init; }

    public string? Peer { get; init; }

    /// <summary>Since when, where that is known better than by looking.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>So long it may last before it is worth a word: what comes and goes is no trouble.</summary>
    public TimeSpan GracePeriod { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>True if it only says that something is late. While that is new, how much is missing says more.</summary>
    public bool IsDelay { get; init; }

    /// <summary>Two findings with the same key are the same trouble, whatever their texts say.</summary>
    public IncidentKey Key => new(Code, ChainId, Node, Range, Peer);

    /// <summary>Findings with the same cause say the same, but for figures and for whom it concerns.</summary>
    public string Cause => CauseOf(Code, Text, Node, Peer);

    /// <inheritdoc cref="Cause"/>
    public static string CauseOf(string code, string text, string? node, string? peer)
    {
        if (node is not null) text = text.Replace(node, "", StringComparison.Ordinal);
        if (peer is not null) text = text.Replace(peer, "", StringComparison.Ordinal);
        return $"{code} {string.Concat(text.Where(static c => !char.IsAsciiDigit(c)))}";
    }
}

/// <summary>What makes a trouble the same at the next look. Ranges that stall come and go: together they are one trouble of their
/// chain.</summary>
internal readonly record struct IncidentKey
{
    public IncidentKey(string code, ulong? chainId, string? node, string? range, string? peer) =>
        Parts = (code, chainId, node, code == ChainHealthRules.RangeStalled ? null : range, peer);

    private (string Code, ulong? ChainId, string? Node, string? Range, string? Peer) Parts { get; }
}
