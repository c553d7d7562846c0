namespace OpSync.Cli.Diagnostics;

/// <summary>The result of one check.</summary>
/// <param name="About">Display name of the checked item.</param>
/// <param name="Level">The severity, or null if healthy.</param>
/// <param name="Text">A short description of the status.</param>
/// <param name="Advice">The suggested fix, or null if the text includes it or none is needed.</param>
internal sealed record CheckResult(string About, Severity? Level, string Text, string? Advice = null)
{
    /// <summary>True if operator action is required.</summary>
    public bool NeedsAction => Level > Severity.Notice;

    /// <summary>The text followed by the advice.</summary>
    public string FullText => Advice is null ? Text : $"{Text} {Advice}";

    /// <summary>
    /// Adds a notice that a trusted source on an interop chain is not an op-supernode. It is only a notice, because the source
    /// may follow an op-supernode, which cannot be detected.
    /// </summary>
    public CheckResult NoSupernode() => this with
    {
        Level = Level ?? Severity.Notice,
        Text = $"{Text} The source is not an op-supernode, so other chains can invalidate blocks that it reports as safe.",
        Advice = $"{Advice} Use an op-supernode, or make the source follow one with --l2.follow.source.".TrimStart(),
    };
}
