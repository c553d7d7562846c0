using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Heights;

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
    /// Matches prefixed variables that are not settings: those of remote commands and tests, and the service links that
    /// Kubernetes injects for each Service whose name starts with opsync.
    /// </summary>
    [GeneratedRegex(@"^OPSYNC_(CONFIG|GATEWAY|TOKEN|LONG|([A-Z]+_)?PORT|(\w+_)?(PORT|SERVICE)_.*)$")]
    private static partial Regex NoSetting();

    [GeneratedRegex(@"^([^\[]+)\[([0-9]+)\]")]
    private static partial Regex IndexIn();

    private readonly Dictionary<string, (IReadOnlyList<string> Items, string Source)> _values = new(StringComparer.Ordinal);

    /// <summary>Values that were given for a secret file but look like its content, by setting path.</summary>
    private readonly Dictionary<string, Secret> _pasted = [];

    /// <summary>Paths of the settings that refer to a variable that could not be expanded.</summary>
    private readonly HashSet<string> _unresolved = [];

    /// <summary>The settings whose effective value is an empty string, by path.</summary>
    private readonly Dictionary<string, (string Source, bool IsInFile)> _empty = [];

    /// <summary>Names of all referenced variables.</summary>
    private readonly HashSet<string> _referenced = [];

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
        foreach ((string path, (IReadOnlyList<string> items, _)) in _values.Where(v => Given(v.Key) is not null))
        {
            Setting setting = SettingTable.Find(path)!;
            string owner = "";
            if (setting.IsIndexed && IndexIn().Match(path) is { } at)
            {
                int index = int.Parse(at.Groups[2].ValueSpan, CultureInfo.InvariantCulture);
                string list = at.Groups[1].Value;
                string? name = list == Settings.Chains ? chains.GetValueOrDefault(index) : Given($"{list}[{index}].name")?[0];
                owner = $"{list}[{name ?? $"{(list == Settings.Nodes ? "node" : "token")}-{index}"}]";
            }

            using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (string item in items)
            {
                hash.AppendData(Encoding.UTF8.GetBytes($"{item}\n"));
                if (texts.TryGetValue(path, out ReadOnlyMemory<byte> text)
                    || (setting.HasContent && TextFile.TryRead(item, out text, out _)))
                {
                    hash.AppendData(text.Span);
                }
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

        if (left > 0) yield return $"There are {left} more errors like these.";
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
            Refuse(source, $"{JsonText.Explain(e, text.Span)}.");
        }
        catch (InvalidOperationException)
        {
            Refuse(source, "contains a string that is not valid Unicode.");
        }

        void Refuse(string what, string text)
        {
            HasUnreadFile = true;
            HasUnparsedFile = true;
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
            if (IsServiceLink(name, text)) continue;
            if (path is null && _referenced.Contains(name)) continue;
            if (path is null)
            {
                ReportUnknownVariable(name);
            }
            else if (text.Length > 0 || SettingTable.Find(path)!.Kind == SettingKind.List)
            {
                WarnOfHarmfulOverride(path, text.Trim(), name);
                SetDerived(path, text, $"variable {name}");
            }
            else if (Given(path) is null)
            {
                _empty.TryAdd(path, ($"variable {name}", IsInFile: false));
            }
        }
    }

    private void ReportUnknownVariable(string name)
    {
        string hint = NameSuggester.Hint(name, SettingTable.All.Select(static s => s.Variable));
        if (UnsafeDefaults.FindMisspelled(name) is { } meant)
            Problems.Add(new ConfigProblem(meant.Path, "", $"The variable {name} is not a known setting.{hint}"));
        else
            Warnings.Add(new ConfigProblem(name, "", $"is not a known setting and is ignored.{hint}"));
    }

    /// <summary>Records an error for each empty value with an unsafe default, unless a later value has overridden it.</summary>
    public void RejectEmptyValues(Role role)
    {
        foreach ((string path, (string source, bool isInFile)) in _empty)
        {
            Setting setting = SettingTable.Get(path);
            if (!setting.Roles.Contains(role) || !UnsafeDefaults.RejectsEmpty(setting, isInFile)) continue;

            // Variables that are all empty define no entry.
            string entry = IndexIn().Match(path).Value;
            if (!_values.Keys.Any(k => k.StartsWith(entry, StringComparison.Ordinal))) continue;
            Warnings.RemoveAll(w => w.Path == path);
            Problems.Add(new ConfigProblem(path, source, "is empty. Set a value, or remove the setting to use its default."));
        }
    }

    /// <summary>
    /// Warns if a variable ends the file's observe mode, or replaces one of its tokens. Variables often come from a manifest that
    /// the file's author has not read.
    /// </summary>
    private void WarnOfHarmfulOverride(string path, string text, string variable)
    {
        if (Given(path) is not [var previous] || previous.Equals(text, StringComparison.OrdinalIgnoreCase)) return;
        Setting setting = SettingTable.Get(path);
        string source = $"variable {variable}";
        bool isObserving = IsDriver(setting) ? previous == NodeSetup.Observe : setting == Settings.Observe && previous == "true";
        if (isObserving)
            Warnings.Add(new ConfigProblem(path, source, "ends the file's observe mode. Remove the variable to keep it."));
        if (setting == Settings.TokenName.Declaration)
            Warnings.Add(new ConfigProblem(path, source, $"replaces the file's token '{previous}'. Use an unused index."));
    }

    private static bool IsDriver(Setting setting) =>
        setting == Settings.NodeDriver.Declaration || setting == Settings.NodeCanaryDriver.Declaration;

    /// <summary>
    /// The link of the Service opsync-cluster-gateway has the same name as the variable of cluster.gatewayPort, so only its
    /// value, such as tcp://10.0.0.1:8645, identifies it.
    /// </summary>
    private static bool IsServiceLink(string name, string value) =>
        name.EndsWith("_PORT", StringComparison.Ordinal) && value.Split("://") is ["tcp" or "udp" or "sctp", _];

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

    /// <summary>Returns the index of the entry of <c>chains</c> that a path belongs to, or null.</summary>
    public static int? ChainIndexOf(string path) => IndexOf(Settings.Chains, path);

    /// <summary>Returns the index of the entry of <c>nodes</c> that a path belongs to, or null.</summary>
    public static int? NodeIndexOf(string path) => IndexOf(Settings.Nodes, path);

    private static int? IndexOf(string list, string path) => IndexIn().Match(path) is { Success: true } at
        && at.Groups[1].Value == list
        && int.TryParse(at.Groups[2].ValueSpan, CultureInfo.InvariantCulture, out int index) ? index : null;

    /// <summary>Replaces an entry of <c>chains</c> and discards its errors. This is not replayed on reload.</summary>
    /// <param name="entry">Null to remove the entry. If it has no secrets, the valid ones of the current entry are kept.</param>
    /// <param name="errors">The errors of the current entry.</param>
    public void ReplaceChain(int index, ChainEntry? entry, IReadOnlyList<ConfigProblem> errors)
    {
        Problems.RemoveAll(p => ChainIndexOf(p.Path) == index);
        foreach (Setting setting in ChainEntry.Declarations)
        {
            string path = setting.At(index).Path;
            if (entry is { HasSecrets: false } && setting.Secrecy != Secrecy.None && errors.All(e => e.Path != path)) continue;
            _values.Remove(path);
            _unresolved.Remove(path);
            _empty.Remove(path);
            if (entry?.Values.GetValueOrDefault(setting.Path) is { } items) Add(setting, path, items, "last valid settings");
        }
    }

    /// <summary>Adds the items of a list.</summary>
    public void AddList(string path, IReadOnlyList<string> items, string source)
    {
        _steps.Add(v => v.AddList(path, items, source));
        Add(SettingTable.Find(path)!, path, items, source);
    }

    /// <summary>Records an error in the value of a setting.</summary>
    public void AddError(Setting setting, string text) => AddErrorAt(setting.Path, text);

    /// <summary>Records an error at any path, such as that of a list or of one of its entries.</summary>
    public void AddErrorAt(string path, string text)
    {
        // An unset variable has been reported, and explains every other error in its value.
        if (!_unresolved.Contains(path)) Problems.Add(new ConfigProblem(path, SourceOf(path), WithoutSecret(path, text)));
    }

    /// <summary>Records a warning about the value of a setting.</summary>
    public void AddWarning(Setting setting, string text) =>
        Warnings.Add(new ConfigProblem(setting.Path, SourceOf(setting), WithoutSecret(setting.Path, text)));

    /// <summary>Returns a message about a setting's file, or a substitute if the file name is probably a secret.</summary>
    public string WithoutSecret(string path, string text) => _pasted.ContainsKey(path)
        ? $"{path} must be the path of a file, and that file {TextFile.Missing}. The value is not shown because it looks like "
            + "the secret itself. Save the secret in a file and set its path."
        : text;

    /// <summary>Returns the secrets in all values and in the referenced secret files, whether or not they are valid.</summary>
    public IEnumerable<Secret> FindSecrets() => _pasted.Values.Concat(
        from pair in _values
        let secrecy = SettingTable.Get(pair.Key).Secrecy
        from item in pair.Value.Items
        from secret in secrecy == Secrecy.File ? SecretFileReader.Read(item) : Secret.In(secrecy, item)
        select secret);

    /// <summary>Returns the items of a setting for display, without secrets; the default if it is unset.</summary>
    public IReadOnlyList<string> Display(Setting setting) => _pasted.ContainsKey(setting.Path) ? [Secret.Mask]
        : [.. Items(setting.Path).Where(static t => t.Length > 0).Select(t => Secret.Redact(setting.Secrecy, t))];

    /// <summary>A message for the user about where the values come from, or null.</summary>
    public string? Note { get; set; }

    /// <summary>
    /// True if the file could not be read, or does not tell where data is stored. Settings are then not reported as missing.
    /// </summary>
    public bool HasUnreadFile { get; private set; }

    /// <summary>True if the file could not be read as a JSON object, so that its settings are unknown.</summary>
    public bool HasUnparsedFile { get; private set; }

    /// <summary>
    /// Parses ADDRESS:PORT. An IPv6 address needs brackets; otherwise .NET parses the port as part of the address. An
    /// empty address means all interfaces, as in Go programs.
    /// </summary>
    public static bool TryEndPoint(string text, [NotNullWhen(true)] out IPEndPoint? endpoint) =>
        IPEndPoint.TryParse(text.LastIndexOf(':') == 0 ? $"0.0.0.0{text}" : text, out endpoint)
        && (text.StartsWith('[') ? text.Contains("]:", StringComparison.Ordinal) : text.Count(static c => c == ':') == 1);

    public string DataDir => Path.GetFullPath(Get(Settings.DataDir));

    public string SourceOf(Setting setting) => SourceOf(setting.Path);

    /// <summary>
    /// True if the setting has a value. An empty string is treated as unset, because Compose files pass one for each unset
    /// variable.
    /// </summary>
    public bool Has(Setting setting) => Given(setting.Path) is not null;

    /// <summary>True if the setting is an empty string. For a list, that differs from <c>[]</c>.</summary>
    public bool IsEmpty(Setting setting) => _empty.ContainsKey(setting.Path);

    /// <summary>True if the value refers to an environment variable that could not be expanded.</summary>
    public bool IsUnresolved(Setting setting) => _unresolved.Contains(setting.Path);

    /// <summary>
    /// Returns a setting's value, or its default if it is unset. A number that is out of bounds is recorded as an error, and
    /// treated as unset.
    /// </summary>
    public T Get<T>(Setting<T> setting)
    {
        if (setting.Kind is not (SettingKind.Whole or SettingKind.Decimal) || Given(setting.Path) is not [var text])
            return setting.Convert(Items(setting.Path));
        double value = double.Parse(text, CultureInfo.InvariantCulture);
        bool isWhole = setting.Kind == SettingKind.Whole;
        if ((isWhole ? value >= setting.Min : value > setting.Min) && value <= setting.Max) return setting.Convert([text]);
        string lower = isWhole ? $"from {setting.Min} to" : $"above {setting.Min} and at most";
        AddError(setting, $"{text} is not {lower} {setting.Max}.");
        return setting.Convert(DefaultOf(setting));
    }

    /// <summary>Parses the items of a list. An item that <paramref name="read"/> rejects is recorded as an error.</summary>
    public List<T> Get<T>(Setting<IReadOnlyList<string>> setting, Func<string, T> read) => Parse(setting.Path, read);

    /// <summary>Parses a single value. Returns null if it is invalid, or unset without a default.</summary>
    public T? Get<T>(ISetting<string?> setting, Func<string, T> read) => Parse(setting.Path, read).FirstOrDefault();

    /// <summary>Indices of the entries of a list that have any value, ascending.</summary>
    public IReadOnlyList<int> Entries(string list) =>
    [
        .. _values.Keys.Select(k => Regex.Match(k, "^" + Regex.Escape(list) + @"\[([0-9]{1,4})\]\.")).Where(m => m.Success)
            .Select(m => int.Parse(m.Groups[1].ValueSpan, CultureInfo.InvariantCulture)).Distinct().Order(),
    ];

    private string SourceOf(string path) => _values.TryGetValue(path, out var value) ? value.Source : "";

    /// <summary>Returns the items of a setting, or null if it is unset.</summary>
    public IReadOnlyList<string>? Given(string path) =>
        _values.TryGetValue(path, out var value) && value.Items is not [""] ? value.Items : null;

    private IReadOnlyList<string> Items(string path) => Given(path) ?? DefaultOf(SettingTable.Get(path));

    private static IReadOnlyList<string> DefaultOf(Setting setting) => setting.Default is { } fallback ? [fallback] : [];

    private List<T> Parse<T>(string path, Func<string, T> read)
    {
        List<T> items = [];
        foreach (string text in Items(path))
        {
            try
            {
                items.Add(read(text));
            }
            catch (UsageException e)
            {
                AddErrorAt(path, e.Message);
            }
        }

        return items;
    }

    private void AddElement(string path, JsonElement element, string source, string directory)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object when SettingTable.Find(path) is null:
                if (element.GetPropertyCount() == 0 && IsList(path))
                    Warnings.Add(new ConfigProblem(path, source, "is { }, which counts as an empty list. Write [ ] for that."));
                foreach (JsonProperty property in element.EnumerateObject())
                {
                    if (path.Length == 0 && property.Name == ConfigSchema.Key) continue;
                    AddElement(path.Length == 0 ? property.Name : $"{path}.{property.Name}", property.Value, source, directory);
                }

                break;
            case JsonValueKind.Array when IsList(path):
                int index = 0;
                foreach (JsonElement entry in element.EnumerateArray())
                    AddElement($"{path}[{index++}]", entry, source, directory);
                break;
            case JsonValueKind.Null when MayBeNull(path):
                break;
            default:
                AddLeaf(path, element, source, directory);
                break;
        }
    }

    /// <summary>
    /// Templates write null for a missing value, which counts as unset. It is an error where the default would hide the stored
    /// data, open the gateway, let OpSync write to a client, or delete data.
    /// </summary>
    private static bool MayBeNull(string path)
    {
        if (SettingTable.Find(path) is not { } setting) return IsList(path) || IsSection(path);
        return !UnsafeDefaults.RejectsEmpty(setting, isInFile: false) && !IsDataDir(setting) && !IsDriver(setting)
            && setting != Settings.HttpJwtSecret;
    }

    private void AddLeaf(string path, JsonElement element, string source, string directory)
    {
        if (SettingTable.Find(path) is not { } setting)
        {
            Problems.Add(Unknown(path, source));
            return;
        }

        List<string> items = [];
        bool isDataDir = IsDataDir(setting);
        string? pasted = null;
        string text = "";
        foreach (JsonElement item in element.ValueKind == JsonValueKind.Array && setting.Kind == SettingKind.List
            ? element.EnumerateArray().ToArray()
            : [element])
        {
            if (!Accepts(setting.Kind, item.ValueKind))
            {
                Problems.Add(new ConfigProblem(
                    path, source, $"must be {DescribeKind(setting.Kind)}, not {item.ValueKind.ToString().ToLowerInvariant()}."));
                return;
            }

            text = item.ValueKind == JsonValueKind.String ? item.GetString()! : item.GetRawText();
            bool isPath = setting.Kind == SettingKind.Path && text.Length > 0;
            items.Add(isPath ? Expansion.FullPath(text, directory, OnVariable) : Expansion.Text(text, OnVariable));
            if (isPath) pasted = Expansion.Text(text);
            if (Expansion.HasShellSyntax(text)) ReportShellSyntax(setting, path, source, isPath && Path.Exists(items[^1]));
            if (isPath && items is [""] && (isDataDir || setting == Settings.HttpJwtSecret))
            {
                // Falling back to the default would hide the stored data, or open the gateway.
                HasUnreadFile |= isDataDir;
                Problems.Add(new ConfigProblem(path, source, $"{text} is empty. Set the variable, or remove the key."));
                return;
            }
        }

        if (_unresolved.Contains(path) && setting.Kind is SettingKind.Whole or SettingKind.Decimal or SettingKind.Switch) return;
        Add(setting, path, items, source, pasted);
        ReportEmptyItems(path, items, source);

        void OnVariable(string name, bool isSet) => AddReference(setting, path, source, text, name, isSet);
    }

    private void ReportEmptyItems(string path, List<string> items, string source)
    {
        if (_empty.ContainsKey(path))
        {
            _empty[path] = (source, IsInFile: true);
            Warnings.Add(new ConfigProblem(path, source, "is empty. Set a value, or remove the key."));
        }
        else if (items.Contains(""))
        {
            List<ConfigProblem> list = UnsafeDefaults.RejectsEmptyPart(SettingTable.Get(path)) ? Problems : Warnings;
            list.Add(new ConfigProblem(path, source, "has an empty item. Set it, or remove it."));
        }
    }

    /// <param name="exists">True for a literal path that exists. An earlier release may have stored data there.</param>
    private void ReportShellSyntax(Setting setting, string path, string source, bool exists)
    {
        const string rule = "only the form ${NAME} is expanded.";
        if (exists) Warnings.Add(new ConfigProblem(path, source, $"is used literally: {rule}"));
        else AddUnresolved(setting, path, source, $"has shell syntax, but {rule} Pass such literal text by a flag or variable.");
    }

    private static bool IsDataDir(Setting setting) => setting == Settings.DataDir || setting == Settings.ChainDataDir.Declaration;

    /// <summary>Records a reference to an environment variable in a value, and reports it if it is unset or empty.</summary>
    private void AddReference(Setting setting, string path, string source, string text, string name, bool isSet)
    {
        _referenced.Add(name);
        if (!isSet)
        {
            // Variables are upper case by convention, so another name may be a part of a password.
            string shown = setting.Secrecy != Secrecy.None && name.Any(char.IsLower) ? "***" : name;
            string problem = $"The environment variable {shown} is not set. For the literal text, write $${{{shown}}}.";
            AddUnresolved(setting, path, source, problem);
        }
        else if (Variables.Get(name) is "" && text != $"${{{name}}}")
        {
            string problem = $"The environment variable {name} is empty.";
            if (UnsafeDefaults.RejectsEmptyPart(setting)) AddUnresolved(setting, path, source, $"{problem} Set or remove it.");
            else Warnings.Add(new ConfigProblem(path, source, problem));
        }
    }

    private void AddUnresolved(Setting setting, string path, string source, string text)
    {
        _unresolved.Add(path);
        HasUnreadFile |= IsDataDir(setting);
        Problems.Add(new ConfigProblem(path, source, text));
    }

    /// <summary>Normalizes and validates a value in any of the formats that users and tools write.</summary>
    /// <param name="written">A path as it was written, before it was made absolute; null if it is unchanged.</param>
    private void Add(Setting setting, string path, IReadOnlyList<string> given, string source, string? written = null)
    {
        _empty.Remove(path);
        if (setting.HasDefaultKeyword && given is [var keyword] && keyword.Trim() == setting.DefaultText)
        {
            _values.Remove(path);
            return;
        }

        foreach (string value in given) Redactor.RegisterUrlsIn(value);   // in any setting, since a URL may be misplaced
        foreach (string value in given) Secret.RegisterKeysIn(written ?? value);
        _pasted.Remove(path);
        if (setting.Secrecy == Secrecy.File && given is [var file] && Secret.LooksPasted(written ??= file) && !Path.Exists(file))
            _pasted[path] = new Secret(written.Trim());
        IReadOnlyList<string> items = Normalize(setting.Kind, given);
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
        if (fits)
        {
            _values[path] = (items, source);
            if (given is [var only] && string.IsNullOrWhiteSpace(only)) _empty[path] = (source, IsInFile: false);
        }
        else
        {
            Problems.Add(
                new ConfigProblem(path, source, $"must be {DescribeKind(setting.Kind)}, not '{string.Join(',', items)}'."));
        }
    }

    private static IReadOnlyList<string> Normalize(SettingKind kind, IReadOnlyList<string> given) => kind switch
    {
        SettingKind.List => ValueParser.Items(given),
        SettingKind.Whole => [.. given.Select(static t => JsonText.WholeNumber(HeightParser.Ungroup(t.Trim())) ?? t)],
        SettingKind.Switch => [.. given.Select(static t => t.Trim().ToLowerInvariant())],
        SettingKind.Path => [.. given.Select(Expansion.Home)],
        _ => [.. given.Select(static t => t.Trim())],
    };

    /// <summary>Creates the error for an unknown setting, or for a section that was given a value of the wrong type.</summary>
    private ConfigProblem Unknown(string path, string source)
    {
        path = Secret.MaskKeys(path);
        string generic = Setting.Generic(path);
        if (IsList(path)) return new(path, source, "must be a list of objects, [ { ... } ].");
        if (IsSection(path)) return new(path, source, "must be an object, { ... }.");

        // Suggestions are expensive, so skip them for errors that will not be shown. There can be 100,000 of those.
        string hint = Problems.Count < ReportedErrorsMax ? NameSuggester.Hint(generic, SettingTable.All.Select(s => s.Path)) : "";
        return new(path, source, "is not a known setting." + hint);
    }

    private static bool Accepts(SettingKind kind, JsonValueKind value) => value switch
    {
        JsonValueKind.String => true,
        JsonValueKind.Number => kind is SettingKind.Whole or SettingKind.Decimal or SettingKind.Text or SettingKind.List,
        JsonValueKind.True or JsonValueKind.False => kind == SettingKind.Switch,
        _ => false,
    };

    private static bool IsList(string path) => Setting.Generic(path) + "[]." is var prefix
        && SettingTable.All.Any(s => s.Path.StartsWith(prefix, StringComparison.Ordinal));

    private static bool IsSection(string path) => Setting.Generic(path) + "." is var prefix
        && SettingTable.All.Any(s => s.Path.StartsWith(prefix, StringComparison.Ordinal));

    private static string DescribeKind(SettingKind kind) => kind switch
    {
        SettingKind.Whole => "a whole number",
        SettingKind.Decimal => "a number",
        SettingKind.Switch => "true or false",
        SettingKind.List => "a list of strings",
        _ => "a string",
    };
}
