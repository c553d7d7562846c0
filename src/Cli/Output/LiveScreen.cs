using System.Text;

namespace OpSync.Cli.Output;

/// <summary>Lines on stdout that are written anew in place. Where nothing can be taken back, each view follows the
/// last.</summary>
internal sealed class LiveScreen
{
    private int _shown;

    private static bool IsLive => Terminal.Width is not null && Terminal.SupportsCursorControl;

    public void Show(IReadOnlyList<string> lines)
    {
        if (!IsLive)
        {
            if (_shown > 0) Console.Out.WriteLine();
            foreach (string line in lines) Console.Out.WriteLine(line);
            _shown = 1;
            return;
        }

        // In one piece, so that nothing flickers. The end says most, so the beginning goes where there is no room.
        StringBuilder text = new(_shown > 0 ? $"\e[{_shown}F" : "");
        IEnumerable<string> seen = lines.Skip(Math.Max(0, lines.Count - Math.Max(1, Console.WindowHeight - 1)));
        text.Append("\e[?7l");   // a line that is too long is cut, not continued
        _shown = 0;
        foreach (string line in seen)
        {
            text.Append(line).Append("\e[K\n");
            _shown++;
        }

        Console.Out.Write(text.Append("\e[J\e[?7h").ToString());
    }
}
