using System.Text;
using OpSync.Codec.Primitives;

namespace OpSync.Cli.Output;

/// <summary>
/// Output helpers that adapt to the destination: a terminal with a width, or a pipe or file that takes unwrapped plain text.
/// </summary>
internal static class Terminal
{
    /// <summary>Width to assume if a terminal reports 0.</summary>
    private const int WidthUnknown = 80;

    /// <summary>Minimum width of wrapped text.</summary>
    private const int TextWidthMin = 20;

    /// <summary>Width of stdout in characters, or null if it is not a terminal.</summary>
    public static int? Width => Console.IsOutputRedirected ? null : Measure();

    /// <summary>Width of stderr in characters, or null if it is not a terminal.</summary>
    public static int? ErrorWidth => Console.IsErrorRedirected ? null : Measure();

    /// <summary>Whether stdout is a terminal that is not a log. A container's log includes its terminal.</summary>
    public static bool MayShowSecrets =>
        !Console.IsOutputRedirected && Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") != "true";

    /// <summary>Whether stderr may be colored. See https://no-color.org.</summary>
    public static bool HasErrorColors => !Console.IsErrorRedirected && SupportsColors;

    /// <summary>Whether stdout may be colored.</summary>
    public static bool HasColors => !Console.IsOutputRedirected && SupportsColors;

    /// <summary>Whether the terminal can overwrite earlier output. A dumb terminal, as in an editor, cannot.</summary>
    public static bool SupportsCursorControl => Environment.GetEnvironmentVariable("TERM") != "dumb";

    private static bool SupportsColors =>
        SupportsCursorControl && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"));

    /// <inheritdoc cref="PlainText.Clean"/>
    public static string Clean(string text) => PlainText.Clean(text);

    /// <summary>
    /// Wraps text at spaces into lines of at most <paramref name="width"/> characters. Longer words are not split.
    /// </summary>
    public static IEnumerable<string> Wrap(string text, int width)
    {
        StringBuilder line = new();
        foreach (string word in text.Split(' '))
        {
            if (line.Length > 0 && line.Length + 1 + word.Length > width)
            {
                yield return line.ToString();
                line.Clear();
            }

            if (line.Length > 0) line.Append(' ');
            line.Append(word);
        }

        yield return line.ToString();
    }

    /// <summary>Writes a message to stderr, without secrets and word-wrapped on a terminal.</summary>
    public static void WriteError(string text) => Write(Console.Error, Redactor.Redact(text), ErrorWidth);

    /// <summary>Writes a message to stdout, word-wrapped on a terminal.</summary>
    /// <param name="indent">Indentation of continuation lines.</param>
    public static void WriteOutput(string text, int indent = 0) => Write(Console.Out, text, Width, indent);

    private static void Write(TextWriter output, string text, int? width, int indent = 0)
    {
        foreach (string line in text.Split('\n'))
        {
            string rest = line.TrimStart(' ');
            string margin = line[..^rest.Length];
            string next = new(' ', Math.Max(indent, margin.Length));
            if (width is not { } columns) output.WriteLine(line);
            else output.WriteLine(margin + string.Join('\n' + next, Wrap(rest, Math.Max(TextWidthMin, columns - next.Length))));
        }
    }

    private static int Measure() => Console.WindowWidth > 0 ? Console.WindowWidth : WidthUnknown;
}
