using System.Diagnostics;

namespace OpSync.Cli.Output;

/// <summary>A status line on stderr that is updated in place on a terminal and omitted otherwise.</summary>
internal sealed class LiveLine : IDisposable
{
    /// <summary>Shorter waits are not explained.</summary>
    private static readonly TimeSpan ExplainDelay = TimeSpan.FromSeconds(2);

    private bool _isShown;
    private long? _waitsSince;
    private readonly WaitReasons _explained = new();

    /// <summary>True if stderr is a terminal that can show the line.</summary>
    public static bool IsVisible => Terminal.ErrorWidth is not null && Terminal.SupportsCursorControl;

    public void Show(string text)
    {
        if (!IsVisible) return;
        Console.Error.Write("\r" + Fit(text, Terminal.ErrorWidth ?? 0));
        _isShown = true;
    }

    /// <summary>Prints a permanent message above the line, also to pipes and files.</summary>
    public void Note(string text)
    {
        Clear();
        Terminal.WriteError(text);
    }

    /// <summary>Prints the full reason for a wait, also to pipes and files, unless it was printed before.</summary>
    public void NoteOnce(string reason)
    {
        if (_explained.Add(reason)) Note(Terminal.Clean(reason));
    }

    /// <summary>Like <see cref="NoteOnce"/>, for a caller that polls. It ignores a wait until that has lasted.</summary>
    /// <param name="text">The reason, or null if not waiting.</param>
    public void Explain(string? text)
    {
        _waitsSince = text is null ? null : _waitsSince ?? Stopwatch.GetTimestamp();
        if (text is null || Stopwatch.GetElapsedTime(_waitsSince!.Value) < ExplainDelay) return;
        NoteOnce(text);
    }

    /// <summary>Clears the line for subsequent output.</summary>
    public void Clear()
    {
        if (_isShown && Terminal.ErrorWidth is { } width) Console.Error.Write("\r" + Fit("", width) + "\r");
        _isShown = false;
    }

    public void Dispose() => Clear();

    /// <summary>Pads or truncates text to overwrite the previous line. The last column stays empty to prevent wrapping.</summary>
    public static string Fit(string text, int width)
    {
        int columns = Math.Max(1, width - 1);
        text = Terminal.Clean(text);
        return text.Length > columns ? text[..(columns - 1)] + "…" : text.PadRight(columns);
    }
}
