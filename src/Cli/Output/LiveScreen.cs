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

        // Write in one call to avoid flicker. The last lines matter most, so drop the first ones if the terminal is too short.
        StringBuilder text = new(_shown > 0 ? $"\e[{_shown}F" : "");
        IEnumerable<string> seen = lines.TakeLast(Height ?? lines.Count);
        text.Append("\e[?7l");   // disable line wrapping
        _shown = 0;
        foreach (string line in seen)
        {
            text.Append(line).Append("\e[K\n");
            _shown++;
        }

        Console.Out.Write(text.Append("\e[J\e[?7h").ToString());
    }
}
