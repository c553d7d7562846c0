using System.Text;

namespace OpSync.Cli.Output;

/// <summary>A multi-line view on stdout that is redrawn in place. Without cursor control, each view is appended.</summary>
internal sealed class LiveScreen
{
    private int _shown;

    private static bool IsLive => Terminal.Width is not null && Terminal.SupportsCursorControl;

    /// <summary>Number of lines that fit above the cursor; null if there is no limit or it is unknown.</summary>
    public static int? Height => IsLive && Console.WindowHeight > 1 ? Console.WindowHeight - 1 : null;

    public void Show(IReadOnlyList<string> lines)
    {
        if (!IsLive)
        {
            if (_shown > 0) Console.Out.WriteLine();
            foreach (string line in lines) Console.Out.WriteLine(line);
            _shown = 1;
            return;
        }

        // The last lines matter most, so drop the first ones if the terminal is too short.
        string[] seen = [.. lines.TakeLast(Height ?? lines.Count)];
        Console.Out.Write(FormatFrame(seen, _shown));   // in one call, to avoid flicker
        _shown = seen.Length;
    }

    /// <summary>Returns the text that replaces the previous view.</summary>
    /// <param name="shown">Number of lines of the previous view.</param>
    public static string FormatFrame(IEnumerable<string> lines, int shown)
    {
        StringBuilder text = new(shown > 0 ? $"\e[{shown}F" : "");
        text.Append("\e[?7l");   // disable line wrapping

        // Erase before writing: after a full line, the cursor is still on its last character.
        foreach (string line in lines) text.Append("\e[K").Append(line).Append('\n');
        return text.Append("\e[J\e[?7h").ToString();
    }
}
