namespace OpSync.Hosting.Configuration;

/// <summary>A configuration error or warning.</summary>
/// <param name="Path">The setting, such as <c>chains[0].peers</c>.</param>
/// <param name="Source">Where the value was set; empty if it was not set.</param>
/// <param name="Text">The problem and how to fix it.</param>
internal sealed record ConfigProblem(string Path, string Source, string Text)
{
    /// <summary>True if the cause is a missing file, which may appear without a configuration change.</summary>
    public bool IsTransient => Text.Contains(TextFile.Missing, StringComparison.Ordinal);

    public override string ToString() => Source.Length == 0 ? $"{Path}: {Text}" : $"{Path} ({Source}): {Text}";
}
