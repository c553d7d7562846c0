using OpSync.Cli.Output;

namespace OpSync.Cli.Status;

/// <summary>The size and level of detail of the status.</summary>
/// <param name="Width">Line width in characters; null for unlimited.</param>
/// <param name="IsWide">True to show every column, even beyond the width.</param>
internal sealed record StatusLayout(int? Width, bool IsWide = false, bool IsColored = false)
{
    /// <summary>Width for a pipe or a file, whose text is often pasted into a chat or a ticket.</summary>
    private const int DefaultWidth = 80;

    /// <summary>Maximum number of lines; null for unlimited.</summary>
    public int? Height { get; init; }

    /// <summary>Returns the layout for stdout.</summary>
    public static StatusLayout OfConsole(bool isWide = false) =>
        new(isWide ? Terminal.Width : Terminal.Width ?? DefaultWidth, isWide, Terminal.HasColors);
}
