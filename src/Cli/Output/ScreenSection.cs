namespace OpSync.Cli.Output;

/// <summary>Lines of a view, most important first. The last ones can be folded into a summary line to fit a terminal.</summary>
/// <param name="summarize">Returns the summary for a number of folded lines.</param>
internal sealed class ScreenSection(IReadOnlyList<string> lines, Func<int, string> summarize)
{
    /// <summary>Number of visible lines, including the summary.</summary>
    public int Height { get; private set; } = lines.Count;

    public bool IsFolded => Height < lines.Count;

    public IEnumerable<string> Lines => IsFolded ? lines.Take(Height - 1).Append(summarize(lines.Count - Height + 1)) : lines;

    /// <summary>Saves up to <paramref name="excess"/> lines, but keeps the first <paramref name="kept"/>.</summary>
    public void Fold(int excess, int kept) => Height = Math.Min(Height, Math.Max(Height - excess, kept + 1));
}
