using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Config;

/// <summary>Edits a hand-written JSON configuration, preserving other values, comments and layout.</summary>
/// <example><code>
/// { "chains": [ ... ],   // ours     { "nodes": [ { "name": "reth" } ] }      { "chains": [ ... ],   // ours
///   "keep": "30d" }                  ───────────────────────────────────►       "keep": "30d", "nodes": [ ... ] }
/// </code></example>
internal sealed class JsonMerge
{
    public static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly byte[] _text;
    private readonly Func<JsonObject, JsonObject, bool> _isSame;
    private readonly List<(int Start, int End, string Text)> _edits = [];

    private JsonMerge(byte[] text, Func<JsonObject, JsonObject, bool> isSame)
    {
        _text = text;
        _isSame = isSame;
    }

    /// <param name="text">A JSON object in UTF-8. Comments and trailing commas are allowed.</param>
    /// <param name="wanted">The values to set. Arrays of objects are merged; any other value is replaced.</param>
    /// <param name="isSame">Returns whether an existing array entry matches a desired one.</param>
    /// <exception cref="JsonException">The text is not valid JSON.</exception>
    public static string Apply(ReadOnlyMemory<byte> text, JsonObject wanted, Func<JsonObject, JsonObject, bool> isSame)
    {
        JsonMerge merge = new(text.ToArray(), isSame);
        merge.Merge(merge.Read(), wanted);
        return merge.Write();
    }

    /// <summary>Replaces strings and unsigned numbers in a JSON object.</summary>
    /// <param name="replace">
    /// Returns the replacement for the value at a path such as <c>chains[0].rollup</c>, or null to keep it.
    /// </param>
    /// <exception cref="JsonException">The text is not valid JSON.</exception>
    public static string Replace(ReadOnlyMemory<byte> text, Func<string, string, string?> replace)
    {
        JsonMerge merge = new(text.ToArray(), static (_, _) => false);
        Visit(merge.Read(), "");
        return merge.Write();

        void Visit(Part part, string path)
        {
            string prefix = path.Length == 0 ? "" : $"{path}.";
            foreach ((int index, Part child) in part.Children.Index())
                Visit(child, child.Name is null ? $"{path}[{index}]" : prefix + child.Name);
            if (merge._text[part.Start] is not ((byte)'"' or (>= (byte)'0' and <= (byte)'9'))) return;
            if (replace(path, Parse(merge._text.AsSpan(part.Start..part.End))!.ToString()) is { } other)
                merge._edits.Add((part.Start, part.End, JsonValue.Create(other).ToJsonString(Indented)));
        }
    }

    /// <summary>Removes a property or array entry from a JSON object.</summary>
    /// <param name="path">Property names and array indices. If the path does not exist, the text is unchanged.</param>
    /// <exception cref="JsonException">The text is not valid JSON.</exception>
    public static string Remove(ReadOnlyMemory<byte> text, params object[] path)
    {
        JsonMerge merge = new(text.ToArray(), static (_, _) => false);
        Part above = merge.Read();
        Part part = above;
        foreach (object step in path)
        {
            Part? next =
                step is int index ? part.Children.ElementAtOrDefault(index) : part.Children.Find(c => step.Equals(c.Name));
            if (next is null) return merge.Write();
            above = part;
            part = next;
        }

        merge.Cut(above, above.Children.IndexOf(part));
        return merge.Write();
    }

    /// <summary>Removes a child and one comma, and also the line if it becomes empty.</summary>
    private void Cut(Part above, int index)
    {
        Part part = above.Children[index];
        int comma = CommaAfter(index);
        int begin = part.Begin;
        int end = comma == part.End ? comma + 1 : part.End;
        if (comma < 0 && index > 0) comma = CommaAfter(index - 1);
        if (comma >= 0 && comma != part.End) _edits.Add((comma, comma + 1, ""));
        int before = _text.AsSpan(0, begin).LastIndexOfAnyExcept(" \t"u8);
        bool isAlone = _text[before] == '\n' && _text.AsSpan(end).TrimStart(" \t\r"u8) is [(byte)'\n', ..];
        _edits.Add(isAlone ? (before + 1, Array.IndexOf(_text, (byte)'\n', end) + 1, "") : (begin, end, ""));

        int CommaAfter(int child)
        {
            int close = child + 1 < above.Children.Count ? above.Children[child + 1].Begin : above.End - 1;
            (int found, int line) = FindEnd(above.Children[child].End, close);
            while (found < 0 && line >= 0) (found, line) = FindEnd(line + 1, close);
            return found;
        }
    }

    private Part Read()
    {
        Utf8JsonReader reader = new(_text, new JsonReaderOptions
        {
            CommentHandling = JsonCommentHandling.Skip,
            AllowTrailingCommas = true,
            MaxDepth = JsonText.Options.MaxDepth,
        });
        reader.Read();
        return Part.Read(ref reader, 0);
    }

    /// <summary>Returns the text with all edits applied.</summary>
    private string Write()
    {
        using MemoryStream result = new();
        int at = 0;
        foreach ((int start, int end, string change) in _edits.OrderBy(static e => e.Start))
        {
            result.Write(_text, at, start - at);
            result.Write(Encoding.UTF8.GetBytes(change));
            at = end;
        }

        result.Write(_text, at, _text.Length - at);
        return Encoding.UTF8.GetString(result.GetBuffer(), 0, (int)result.Length);
    }

    /// <summary>Parses a JSON value, discarding comments and layout.</summary>
    public static JsonNode? Parse(ReadOnlySpan<byte> text) => JsonNode.Parse(text, documentOptions: JsonText.Options);

    private void Merge(Part part, JsonObject wanted)
    {
        List<string> missing = [];
        foreach ((string name, JsonNode? value) in wanted)
        {
            if (part.Children.Find(c => c.Name == name) is { } found) Change(found, value!);
            else missing.Add($"{JsonSerializer.Serialize(name)}: {value!.ToJsonString(Indented)}");
        }

        Append(part, missing);
    }

    private void Change(Part part, JsonNode value)
    {
        JsonNode? previous = Parse(_text.AsSpan(part.Start..part.End));
        if (previous is JsonObject && value is JsonObject wanted)
        {
            Merge(part, wanted);
        }
        else if (previous is JsonArray entries && value is JsonArray list
            && list.Concat(entries).All(static e => e is JsonObject))
        {
            List<string> missing = [];
            foreach (JsonObject entry in list.OfType<JsonObject>())
            {
                int at = entries.ToList().FindIndex(e => _isSame(e!.AsObject(), entry));
                if (at >= 0) Merge(part.Children[at], entry);
                else missing.Add(entry.ToJsonString(Indented));
            }

            Append(part, missing);
        }
        else if (!JsonNode.DeepEquals(previous, value))
        {
            _edits.Add((part.Start, part.End, Indent(value.ToJsonString(Indented), IndentAt(part.Begin))));
        }
    }

    /// <summary>Appends properties or entries, on separate lines if the last existing one is on its own line.</summary>
    private void Append(Part part, List<string> texts)
    {
        if (texts.Count == 0) return;
        int close = part.End - 1;
        if (part.Children.Count == 0)
        {
            string outer = IndentAt(part.Begin);
            string inner = outer + "  ";
            _edits.Add((close, close, string.Join(',', texts.Select(t => $"\n{inner}{Indent(t, inner)}")) + $"\n{outer}"));
            return;
        }

        Part last = part.Children[^1];
        string indent = IndentAt(last.Begin);
        (int comma, int line) = FindEnd(last.End, close);
        if (comma < 0) _edits.Add((last.End, last.End, ","));
        if (line < 0)
        {
            int at = comma < 0 ? last.End : comma + 1;
            _edits.Add((at, at, string.Join(',', texts.Select(t => " " + Indent(t, indent)))));
        }
        else
        {
            _edits.Add((line, line, string.Join(',', texts.Select(t => $"\n{indent}{Indent(t, indent)}"))));
        }
    }

    /// <summary>Finds the comma after a value and the end of its line, skipping comments. Each is -1 if absent.</summary>
    private (int Comma, int Line) FindEnd(int at, int close)
    {
        int comma = -1;
        for (; at < close; at++)
        {
            if (_text[at] == '\n') return (comma, at);
            if (_text[at] == ',') comma = at;
            if (_text[at] != '/') continue;
            bool isLine = _text[at + 1] == '/';
            at += 2 + _text.AsSpan(at + 2).IndexOf(isLine ? "\n"u8 : "*/"u8) + (isLine ? -1 : 1);
        }

        return (comma, -1);
    }

    /// <summary>Returns the indentation of the line that contains a position.</summary>
    private string IndentAt(int at)
    {
        int line = _text.AsSpan(0, at).LastIndexOf((byte)'\n') + 1;
        int end = line;
        while (end < at && _text[end] is (byte)' ' or (byte)'\t') end++;
        return Encoding.UTF8.GetString(_text, line, end - line);
    }

    private static string Indent(string text, string indent) =>
        text.ReplaceLineEndings("\n").Replace("\n", "\n" + indent, StringComparison.Ordinal);

    /// <summary>The position of a value in the text.</summary>
    /// <param name="Begin">Start of the property name, if there is one.</param>
    private sealed record Part(string? Name, int Begin, int Start, int End, List<Part> Children)
    {
        public static Part Read(ref Utf8JsonReader reader, int begin, string? name = null)
        {
            int start = (int)reader.TokenStartIndex;
            List<Part> children = [];
            if (reader.TokenType == JsonTokenType.StartObject)
            {
                while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
                {
                    int at = (int)reader.TokenStartIndex;
                    string member = reader.GetString()!;
                    reader.Read();
                    children.Add(Read(ref reader, at, member));
                }
            }
            else if (reader.TokenType == JsonTokenType.StartArray)
            {
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
                    children.Add(Read(ref reader, (int)reader.TokenStartIndex));
            }

            return new Part(name, begin, start, (int)reader.BytesConsumed, children);
        }
    }
}
