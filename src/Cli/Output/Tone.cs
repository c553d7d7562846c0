using OpSync.Contracts.Monitoring;

namespace OpSync.Cli.Output;

/// <summary>Semantic text color. The text must convey the same meaning without color.</summary>
internal enum Tone
{
    Plain,
    Good,
    Busy,
    Warn,
    Bad,
    Quiet,
}

/// <summary>Applies ANSI colors.</summary>
internal static class AnsiColors
{
    /// <summary>Returns the color for a severity; null means healthy.</summary>
    public static Tone ToneOf(Severity? level) => level switch
    {
        null => Tone.Good,
        Severity.Notice => Tone.Quiet,
        Severity.Warning => Tone.Warn,
        _ => Tone.Bad,
    };

    /// <summary>Returns the color for an item from its active problem, so that colors agree with the health status.</summary>
    /// <param name="usual">The color if there is no problem above notice level.</param>
    public static Tone ToneOf(Incident? problem, Tone usual) =>
        problem is { Level: > Severity.Notice } bad ? ToneOf(bad.Level) : usual;

    public static string Text(string text, Tone tone) => tone == Tone.Plain || text.Length == 0 ? text : tone switch
    {
        Tone.Good => $"\e[32m{text}\e[0m",
        Tone.Busy => $"\e[36m{text}\e[0m",
        Tone.Warn => $"\e[33m{text}\e[0m",
        Tone.Bad => $"\e[31m{text}\e[0m",
        _ => $"\e[2m{text}\e[0m",
    };
}
