using System.Text;
using OpSync.Codec.Primitives;

namespace OpSync.Cli.Output;

/// <summary>What the output of this process goes to: a window, which has a width, or a pipe or file, which takes plain text of any length.</summary>
internal static class Terminal
{
    /// <summary>Width where a terminal does not know its own and says 0.</summary>
    private const int WidthUnknown = 80;

    /// <summary>Characters that a sentence gets in the narrowest window.</summary>
    private const int TextWidthMin = 20;

    /// <summary>Characters that fit in a line of stdout; null if it is no window.</summary>
    public static int? Width => Console.IsOutputRedirected ? null : Measure();

    /// <summary>Characters that fit in a line of stderr; null if it is no window.</summary>
    public static int? ErrorWidth => Console.IsErrorRedirected ? null : Measure();

    /// <summary>Whether stderr may be coloured: see https://no-color.org.</summary>
    public static bool HasErrorColors => !Console.IsErrorRedirected && SupportsColors;

    /// <summary>The same of stdout.</summary>
    public static bool HasColors => !Console.IsOutputRedirected && SupportsColors;

    /// <summary>Whether the terminal can go back to what it has written. A dumb one, as in an editor, writes on.</summary>
    public static bool SupportsCursorControl => Environment.GetEnvironmentVariable("TERM") != "dumb";

    private static bool SupportsColors => SupportsCursorControl && string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"));

    /// <inheritdoc cref="PlainText.Clean"/>
    public static string Clean(string text) => PlainText.Clean(text);

    /// <summary>A text in lines of at most <paramref name="width"/> characters, broken at spaces. Longer words stay whole.</summary>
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

    /// <summary>Writes a sentence to stderr. A window gets it in lines that end between words.</summary>
    public static void WriteError(string text) => Write(Console.Error, text, ErrorWidth);

    /// <summary>Writes a sentence to stdout in the same way.</summary>
    /// <param name="indent">Spaces before each line but the first.</param>
    public static void WriteOutput(string text, int indent = 0) => Write(Console.Out, text, Width, indent);

    private static void Write(TextWriter output, string text, int? width, int indent = 0)
    {
        foreach (string line in text.Split('\n'))
        {
            string rest = line.TrimStart(' '), margin = line[..^rest.Length], next = new(' ', Math.Max(indent, margin.Length));
            if (width is not { } columns) output.WriteLine(line);
            else output.WriteLine(margin + string.Join('\n' + next, Wrap(rest, Math.Max(TextWidthMin, columns - next.Length))));
        }
    }

    private static int Measure() => Console.WindowWidth > 0 ? Console.WindowWidth : WidthUnknown;
}
