using System.Diagnostics;

namespace OpSync.Cli.Output;

/// <summary>One line on stderr, written anew in place in a window; nothing at all elsewhere.</summary>
internal sealed class LiveLine : IDisposable
{
    private const int ReasonsMax = 8;

    /// <summary>What waits for less is not worth a word.</summary>
    private static readonly TimeSpan ExplainDelay = TimeSpan.FromSeconds(2);

    private bool _isShown;
    private long? _waitsSince;
    private readonly HashSet<string> _explained = [];

    /// <summary>True if somebody can see it.</summary>
    public static bool IsVisible => Terminal.ErrorWidth is not null && Terminal.SupportsCursorControl;

    public void Show(string text)
    {
        if (!IsVisible) return;
        Console.Error.Write("\r" + Fit(text, Terminal.ErrorWidth ?? 0));
        _isShown = true;
    }

    /// <summary>Says something in full above the line, for windows, pipes and files.</summary>
    public void Note(string text)
    {
        Clear();
        Terminal.WriteError(text);
    }

    /// <summary>Says in full why something waits: a line is too short for that. Each reason is said once, whatever its figures
    /// are.</summary>
    /// <param name="text">The reason; null while nothing waits.</param>
    public void Explain(string? text)
    {
        _waitsSince = text is null ? null : _waitsSince ?? Stopwatch.GetTimestamp();
        if (text is null || Stopwatch.GetElapsedTime(_waitsSince!.Value) < ExplainDelay) return;
        if (IsVisible && _explained.Count < ReasonsMax && _explained.Add(DisplayFormat.WithoutDigits(text))) Note(text);
    }

    /// <summary>Leaves the line empty, for what comes next.</summary>
    public void Clear()
    {
        if (_isShown && Terminal.ErrorWidth is { } width) Console.Error.Write("\r" + Fit("", width) + "\r");
        _isShown = false;
    }

    public void Dispose() => Clear();

    /// <summary>The text as one line that covers what stood there. The last place stays free: a full line would begin the next.</summary>
    public static string Fit(string text, int width)
    {
        int columns = Math.Max(1, width - 1);
        text = Terminal.Clean(text);
        return text.Length > columns ? text[..(columns - 1)] + "…" : text.PadRight(columns);
    }
}
