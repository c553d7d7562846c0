using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Setting values from a file, the environment and the command line, in increasing precedence. Collects all errors instead of
/// stopping at the first.
/// </summary>
internal sealed partial class SettingValues
{
    private const string Prefix = "OPSYNC_";

    /// <summary>Maximum number of errors reported per setting.</summary>
    private const int ReportedErrorsMax = 10;

    /// <summary>
    /// Matches prefixed variables that are not settings: those of remote commands and tests, and those that Kubernetes injects
    /// for a Service named opsync.
    /// </summary>
    [GeneratedRegex("^OPSYNC_(CONFIG|GATEWAY|TOKEN|LONG|PORT|PORT_.*|SERVICE_.*|[A-Z]+_PORT|[A-Z]+_PORT_.*|[A-Z]+_SERVICE_.*)$")]
    private static partial Regex NoSetting();

    [GeneratedRegex(@"^([^\[]+)\[([0-9]+)\]")]
    private static partial Regex IndexIn();

    private readonly Dictionary<string, (IReadOnlyList<string> Items, string Source)> _values = new(StringComparer.Ordinal);

    /// <summary>The steps that produced these values, replayed on reload.</summary>
    private readonly List<Action<SettingValues>> _steps = [];

    /// <summary>The configuration file; null if there is none.</summary>
    public string? ConfigFile { get; private set; }

    /// <summary>Rebuilds the values using the current content of the configuration file.</summary>
    public SettingValues ReadAgain()
    {
        SettingValues now = new();
        foreach (Action<SettingValues> step in _steps.ToArray()) step(now);
        return now;
    }

    /// <summary>
    /// Files to watch: the configuration file, referenced files that support hot reload, and files involved in an error, which
    /// may be missing.
    /// </summary>
    public IEnumerable<string> Files => _values
        .Where(v => SettingTable.Find(v.Key) is { Kind: SettingKind.Path } setting
            && (setting.HasContent || Problems.Exists(p => p.Path == v.Key)))
        .SelectMany(static v => v.Value.Items).Append(ConfigFile).OfType<string>().Where(static f => f.Length > 0);

    /// <summary>Returns a fingerprint of each value, for change detection.</summary>
    /// <param name="chains">Chain names by list index.</param>
    /// <param name="texts">Content to hash instead of a file's content, by setting path.</param>
    public IEnumerable<SettingFingerprint> Fingerprints(
        IReadOnlyDictionary<int, string> chains, IReadOnlyDictionary<string, ReadOnlyMemory<byte>> texts)
    {
        foreach ((string path, (IReadOnlyList<string> items, _)) in _values.Where(v => Has(v.Key)))
        {
            Setting setting = SettingTable.Find(path)!;
            string owner = "";
            if (setting.IsIndexed && IndexIn().Match(path) is { } at)
            {
                int index = int.Parse(at.Groups[2].ValueSpan, CultureInfo.InvariantCulture);
                string list = at.Groups[1].Value;
                string? name = list == "chains" ? chains.GetValueOrDefault(index) : Text($"{list}[{index}].name");
                owner = $"{list}[{name ?? $"{(list == "nodes" ? "node" : "token")}-{index}"}]";
            }

            using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (string item in items)
            {
                hash.AppendData(Encoding.UTF8.GetBytes($"{item}\n"));
                if (texts.TryGetValue(path, out ReadOnlyMemory<byte> text)
                    || setting.HasContent && TextFile.TryRead(item, out text, out _)) hash.AppendData(text.Span);
            }

            yield return new SettingFingerprint(owner, setting, Convert.ToHexString(hash.GetHashAndReset()));
        }
    }

    public List<ConfigProblem> Problems { get; } = [];

    /// <summary>Non-fatal warnings about likely errors.</summary>
    public List<ConfigProblem> Warnings { get; } = [];

    /// <summary>
    /// Formats the errors. Lists only the first few per setting and counts the rest, in case the file is not a configuration at
    /// all.
    /// </summary>
    /// <param name="format">Formats one error; null for the default format.</param>
    public IEnumerable<string> FormatErrors(Func<ConfigProblem, string>? format = null)
    {
        Dictionary<string, int> reported = [];
        int left = Problems.Count;
        foreach (ConfigProblem problem in Problems)
        {
            string kind = SettingTable.Find(problem.Path)?.Path ?? "";   // all unknown settings form one group
            int before = reported.GetValueOrDefault(kind);
            if (before == ReportedErrorsMax) continue;
            reported[kind] = before + 1;
            left--;
            yield return format is null ? problem.ToString() : format(problem);
        }

        if (left > 0) yield return $"There are {left} more mistakes like these.";
    }

    public void AddFile(string file)
    {
        ConfigFile = file;
        _steps.Add(v => v.AddFile(file));
        string source = Path.GetFileName(file);
        if (!TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out string? error))
        {
            Refuse(file, $"{error}.");
            return;
        }

        try
        {
            using JsonDocument document = JsonDocument.Parse(text, JsonText.Options with { AllowDuplicateProperties = false });
            if (document.RootElement.ValueKind != JsonValueKind.Object)
            {
                Refuse(source, "must be one JSON object, { ... }.");
                return;
            }

            AddElement("", document.RootElement, source, Path.GetDirectoryName(Path.GetFullPath(file))!);
        }
        catch (JsonException e)
        {
            Refuse(source, $"{JsonText.Explain(e)}.");
        }
        catch (InvalidOperationException)
        {
            Refuse(source, "has a text that is no Unicode.");
        }

        void Refuse(string what, string text)
        {
            HasUnreadFile = true;
            Problems.Add(new ConfigProblem(what, "", text));
        }
    }

    public void AddEnvironment(IDictionary variables)
    {
        _steps.Add(v => v.AddEnvironment(variables));
        foreach (string name in variables.Keys.Cast<string>()
            .Where(n => n.StartsWith(Prefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal))
        {
            if (NoSetting().IsMatch(name)) continue;
            string? path = SettingTable.All.Select(s => s.PathOf(name)).FirstOrDefault(p => p is not null);
            string text = Variables.WithoutQuotes((string)variables[name]!);
            if (path is null)
                Warnings.Add(new ConfigProblem(
                    name, "",
                    "is no setting and is ignored." + NameSuggester.Hint(name, SettingTable.All.Select(s => s.Variable))));
            else if (text.Length > 0 || SettingTable.Find(path)!.Kind == SettingKind.List)
                SetDerived(path, text, $"variable {name}");
        }
    }

    /// <summary>Adds a value from a string. List items are comma-separated.</summary>
    public void AddText(string path, string value, string source)
    {
        _steps.Add(v => v.AddText(path, value, source));
        SetDerived(path, value, source);
    }

    /// <summary>Sets a derived value, which is not replayed on reload. A value set later overrides it.</summary>
    public void SetDerived(string path, string value, string source)
    {
        if (SettingTable.Find(path) is not { } setting)
        {
            Problems.Add(Unknown(path, source));
            return;
        }

        Add(setting, path, [value], source);
    }

    /// <summary>Adds the items of a list.</summary>
    public void AddList(string path, IReadOnlyList<string> items, string source)
    {
        _steps.Add(v => v.AddList(path, items, source));
        Add(SettingTable.Find(path)!, path, items, source);
    }

    /// <summary>Records an error in the value of a setting.</summary>
    public void AddError(string path, string text) => Problems.Add(new ConfigProblem(path, SourceOf(path), text));

    /// <summary>A message for the user about where the values come from, or null.</summary>
    public string? Note { get; set; }

    /// <summary>True if a file could not be read. Settings are then not reported as missing.</summary>
    public bool HasUnreadFile { get; private set; }

    /// <summary>
    /// Parses ADDRESS:PORT. An IPv6 address needs brackets; otherwise .NET parses the port as part of the address.
    /// </summary>
    public static bool TryEndPoint(string text, [NotNullWhen(true)] out IPEndPoint? endpoint) =>
        IPEndPoint.TryParse(text, out endpoint)
        && (text.StartsWith('[') ? text.Contains("]:", StringComparison.Ordinal) : text.Count(static c => c == ':') == 1);

    public string DataDir => Path.GetFullPath(Text("dataDir") ?? "opsync-data");

    public string SourceOf(string path) => _values.TryGetValue(path, out var value) ? value.Source : "";

    /// <summary>
    /// True if the setting has a value. An empty string is treated as unset, because Compose files pass one for each unset
    /// variable.
    /// </summary>
    public bool Has(string path) => _values.TryGetValue(path, out var value) && value.Items is not [""];

    public string? Text(string path) =>
        _values.TryGetValue(path, out var value) && value.Items is [{ Length: > 0 } text] ? text : null;

    public IReadOnlyList<string> List(string path) => _values.TryGetValue(path, out var value) ? value.Items : [];

    /// <summary>Parses the items of a list. An item that <paramref name="read"/> rejects is recorded as an error.</summary>
    public List<T> List<T>(string path, Func<string, T> read)
    {
        List<T> items = [];
        foreach (string text in List(path))
        {
            try
            {
                items.Add(read(text));
            }
            catch (UsageException e)
            {
                AddError(path, e.Message);
            }
        }

        return items;
    }

    /// <summary>Parses a single value. Returns the default if it is missing or invalid.</summary>
    public T? One<T>(string path, Func<string, T> read) => Text(path) is null ? default : List(path, read).FirstOrDefault();

    public bool Switch(string path) => Text(path) == "true";

    /// <summary>Returns an integer within bounds, or the default.</summary>
    public int Integer(string path, int fallback, int min, int max)
    {
        if (Text(path) is not { } text || !int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int value))
            return fallback;
        if (value >= min && value <= max) return value;
        AddError(path, $"{value} is not from {min} to {max}.");
        return fallback;
    }

    /// <summary>A number above 0 within bounds, or the default.</summary>
    public double Decimal(string path, double fallback, double max)
    {
        if (Text(path) is not { } text
            || !double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double value))
            return fallback;
        if (value > 0 && value <= max) return value;
        AddError(path, $"{text} is not above 0 and at most {max.ToString(CultureInfo.InvariantCulture)}.");
        return fallback;
    }

    /// <summary>Indices of the entries of a list that have any value, ascending.</summary>
    public IReadOnlyList<int> Entries(string list) =>
    [
        .. _values.Keys.Select(k => Regex.Match(k, "^" + Regex.Escape(list) + @"\[([0-9]{1,4})\]\.")).Where(m => m.Success)
            .Select(m => int.Parse(m.Groups[1].ValueSpan, CultureInfo.InvariantCulture)).Distinct().Order(),
    ];

    private void AddElement(string path, JsonElement element, string source, string directory)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object when SettingTable.Find(path) is null:
                foreach (JsonProperty property in element.EnumerateObject())
                {
                    AddElement(path.Length == 0 ? property.Name : $"{path}.{property.Name}", property.Value, source, directory);
                }

                break;
            case JsonValueKind.Array when SettingTable.Find(path) is null
                && SettingTable.All.Any(s => s.Path.StartsWith(Setting.Generic(path) + "[].", StringComparison.Ordinal)):
                int index = 0;
                foreach (JsonElement entry in element.EnumerateArray())
                    AddElement($"{path}[{index++}]", entry, source, directory);
                break;
            default:
                AddLeaf(path, element, source, directory);
                break;
        }
    }

    private void AddLeaf(string path, JsonElement element, string source, string directory)
    {
        if (SettingTable.Find(path) is not { } setting)
        {
            Problems.Add(Unknown(path, source));
            return;
        }

        List<string> items = [];
        foreach (JsonElement item in element.ValueKind == JsonValueKind.Array && setting.Kind == SettingKind.List
            ? element.EnumerateArray().ToArray()
            : [element])
        {
            bool fits = (setting.Kind, item.ValueKind) switch
            {
                (_, JsonValueKind.String) => true,
                (SettingKind.Whole or SettingKind.Decimal or SettingKind.Text or SettingKind.List, JsonValueKind.Number) => true,
                (SettingKind.Switch, JsonValueKind.True or JsonValueKind.False) => true,
                _ => false,
            };
            if (!fits)
            {
                Problems.Add(new ConfigProblem(
                    path, source, $"must be {DescribeKind(setting.Kind)}, not {item.ValueKind.ToString().ToLowerInvariant()}."));
                return;
            }

            string text = item.ValueKind == JsonValueKind.String ? item.GetString()! : item.GetRawText();
            items.Add(setting.Kind == SettingKind.Path && text.Length > 0 ? Path.GetFullPath(text, directory) : text);
        }

        Add(setting, path, items, source);
    }

    /// <summary>Normalizes and validates a value in any of the formats that users and tools write.</summary>
    private void Add(Setting setting, string path, IReadOnlyList<string> given, string source)
    {
        foreach (string value in given) Redactor.RegisterUrlsIn(value);   // in any setting, since a URL may be misplaced
        IReadOnlyList<string> items = setting.Kind switch
        {
            SettingKind.List => ValueParser.Items(given),
            SettingKind.Whole => [.. given.Select(static t => JsonText.WholeNumber(BlockArgumentParser.Ungroup(t.Trim())) ?? t)],
            SettingKind.Switch => [.. given.Select(static t => t.Trim().ToLowerInvariant())],
            SettingKind.Path => given,
            _ => [.. given.Select(static t => t.Trim())],
        };
        bool fits = setting.Kind switch
        {
            SettingKind.Switch => items is ["true" or "false"],
            SettingKind.Whole =>
                items is [{ } text] && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _),
            SettingKind.Decimal =>
                items is [{ } text] && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
                && double.IsFinite(number),
            _ => true,
        };
        if (fits) _values[path] = (items, source);
        else
            Problems.Add(
                new ConfigProblem(path, source, $"must be {DescribeKind(setting.Kind)}, not '{string.Join(',', items)}'."));
    }

    /// <summary>Creates the error for an unknown setting, or for a section that was given a value of the wrong type.</summary>
    private ConfigProblem Unknown(string path, string source)
    {
        string generic = Setting.Generic(path);
        if (SettingTable.All.Any(s => s.Path.StartsWith(generic + "[].", StringComparison.Ordinal)))
            return new(path, source, "must be a list of objects, [ { ... } ].");
        if (SettingTable.All.Any(s => s.Path.StartsWith(generic + ".", StringComparison.Ordinal)))
            return new(path, source, "must be an object, { ... }.");

        // Suggestions are expensive, so skip them for errors that will not be shown. There can be 100,000 of those.
        string hint = Problems.Count < ReportedErrorsMax ? NameSuggester.Hint(generic, SettingTable.All.Select(s => s.Path)) : "";
        return new(path, source, "is no setting." + hint);
    }

    private static string DescribeKind(SettingKind kind) => kind switch
    {
        SettingKind.Whole => "a whole number",
        SettingKind.Decimal => "a number",
        SettingKind.Switch => "true or false",
        SettingKind.List => "a list of texts",
        _ => "a text",
    };
}
