using OpSync.Contracts.Monitoring;

namespace OpSync.Cli.Output;

/// <summary>What a text means, for those who see colours. The words say the same to all others.</summary>
internal enum Tone
{
    Plain,
    Good,
    Busy,
    Warn,
    Bad,
    Quiet,
}

/// <summary>Colours a text as terminals understand it.</summary>
internal static class AnsiColors
{
    /// <summary>That of something by how bad it is; null for what is well.</summary>
    public static Tone ToneOf(Severity? level) => level switch
    {
        null => Tone.Good,
        Severity.Notice => Tone.Quiet,
        Severity.Warning => Tone.Warn,
        _ => Tone.Bad,
    };

    /// <summary>That of a thing that the verdict may have something about: nothing looks alarmed where all is well.</summary>
    /// <param name="usual">Its tone where the verdict has nothing.</param>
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
