using System.Text;

namespace OpSync.Cli.Output;

/// <summary>A column of a <see cref="TextTable"/>.</summary>
/// <param name="Rank">0 for a column that is always shown. On a narrow terminal, the highest rank is dropped first.</param>
internal sealed record TableColumn<T>(string Name, Func<T, string> Cell, int Rank = 0)
{
    /// <summary>
    /// True for a free-text column, which fills the remaining width and wraps. On a terminal it is hidden if all its cells are
    /// empty.
    /// </summary>
    public bool IsText { get; init; }

    /// <summary>True for a column that <c>opsync status</c> shows only with <c>--wide</c>.</summary>
    public bool IsDetail { get; init; }

    /// <summary>Selects a cell's color.</summary>
    public Func<T, Tone> Tone { get; init; } = static _ => Output.Tone.Plain;
}

/// <summary>
/// Plain-text tables. Only free text wraps, so that other cells can be copied. On a narrow terminal, entire columns are dropped.
/// </summary>
/// <remarks><code>
/// node      state        lag         head  problem
/// engine-1  unreachable  4 min  109279679  Connection refused. Check that the node is running
///                                          and that its URL is correct.
/// </code></remarks>
internal static class TextTable
{
    private const string Space = "  ";

    /// <summary>Minimum width of a free-text column, which takes priority over optional columns.</summary>
    private const int TextWidthMin = 32;

    /// <summary>Prints a table, and lists the omitted columns on stderr.</summary>
    public static void Print<T>(IReadOnlyList<T> rows, params IReadOnlyList<TableColumn<T>> columns)
    {
        (IReadOnlyList<string> lines, IReadOnlyList<string> leftOut) = Format(rows, columns, Terminal.Width, Terminal.HasColors);
        foreach (string line in lines) Console.Out.WriteLine(line);
        if (leftOut.Count > 0) Terminal.WriteError($"A wider terminal also shows: {string.Join(", ", leftOut)}.");
    }

    /// <param name="width">Line width in characters; null for unlimited.</param>
    /// <param name="isColored">True to apply the columns' colors.</param>
    public static (IReadOnlyList<string> Lines, IReadOnlyList<string> LeftOut) Format<T>(
        IReadOnlyList<T> rows, IReadOnlyList<TableColumn<T>> columns, int? width, bool isColored = false)
    {
        List<Shown<T>> shown = [.. columns.Select(c => new Shown<T>(c, rows)).Where(s => width is null || !s.IsIdle)];
        List<string> leftOut = [];
        while (Sum(shown.Select(static s => s.WidthMin)) > width
            && shown.MaxBy(static s => s.Column.Rank) is { Column.Rank: > 0 } least)
        {
            shown.Remove(least);
            leftOut.Add(least.Column.Name);
        }

        if (width is { } available && shown.Find(static s => s.Column.IsText) is { } text)
        {
            int others = Sum(shown.Select(s => s == text ? 0 : s.Width));
            text.Width = Math.Min(text.Width, Math.Max(text.WidthMin, available - others));
        }

        List<string> lines = [Line(shown.Select(s => Pad(s.Column.Name, s, isColored ? Tone.Quiet : Tone.Plain)))];
        for (int row = 0; row < rows.Count; row++)
        {
            string[][] cells = [.. shown.Select(s => s.Lines(row, isWrapped: width is not null))];
            for (int i = 0; i < cells.Max(static c => c.Length); i++)
            {
                lines.Add(Line(shown.Select((s, at) => Pad(
                    i < cells[at].Length ? cells[at][i] : "", s, isColored ? s.Column.Tone(rows[row]) : Tone.Plain))));
            }
        }

        return (lines, leftOut);
    }

    private static int Sum(IEnumerable<int> widths) => widths.Sum(static w => w + Space.Length) - Space.Length;

    private static string Pad<T>(string text, Shown<T> column, Tone tone)
    {
        string rest = new(' ', Math.Max(0, column.Width - text.Length));
        return column.IsNumeric ? rest + AnsiColors.Text(text, tone) : AnsiColors.Text(text, tone) + rest;
    }

    private static string Line(IEnumerable<string> cells) => new StringBuilder().AppendJoin(Space, cells).ToString().TrimEnd();

    private sealed class Shown<T>
    {
        private readonly string[] _cells;

        public Shown(TableColumn<T> column, IReadOnlyList<T> rows)
        {
            Column = column;
            _cells = [.. rows.Select(r => Terminal.Clean(column.Cell(r)))];
            Width = _cells.Append(column.Name).Max(static t => t.Length);
        }

        public TableColumn<T> Column { get; }

        public int Width { get; set; }

        public int WidthMin => Column.IsText ? Math.Min(Width, TextWidthMin) : Width;

        /// <summary>True for a free-text column whose cells are all empty.</summary>
        public bool IsIdle => Column.IsText && _cells.All(static c => c.Length == 0);

        /// <summary>True for a numeric column, which is right-aligned.</summary>
        public bool IsNumeric => _cells.Length > 0 && _cells.All(
            static c => c.Length > 0 && c.All(static d => char.IsAsciiDigit(d) || d is '.' or '-' or '%' or ' '));

        public string[] Lines(int row, bool isWrapped) =>
            Column.IsText && isWrapped ? [.. Terminal.Wrap(_cells[row], Width)] : [_cells[row]];
    }
}
