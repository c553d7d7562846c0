namespace OpSync.Cli.Diagnostics;

/// <summary>What a trial of one thing showed.</summary>
/// <param name="About">What was tried, as people name it.</param>
/// <param name="Level">How bad it is; null if it is well.</param>
/// <param name="Text">How it stands, in a sentence or two.</param>
/// <param name="Advice">What to change; null if the text says it, or if there is nothing to do.</param>
internal sealed record CheckResult(string About, Severity? Level, string Text, string? Advice = null)
{
    /// <summary>True if somebody has to do something.</summary>
    public bool NeedsAction => Level > Severity.Notice;

    /// <summary>The text and what to do.</summary>
    public string FullText => Advice is null ? Text : $"{Text} {Advice}";

    /// <summary>The same for a trusted source that is no op-supernode, on a chain whose blocks other chains can make invalid.
    /// Whether it follows one cannot be seen from outside, so it may be well all the same.</summary>
    public CheckResult NoSupernode() => this with
    {
        Level = Level ?? Severity.Notice,
        Text = $"{Text} It is no op-supernode: other chains can make blocks invalid that it calls safe.",
        Advice = $"{Advice} Name an op-supernode, or let it follow one with --l2.follow.source.".TrimStart(),
    };
}
