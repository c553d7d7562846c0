using System.Text;
using System.Text.RegularExpressions;

namespace OpSync.Hosting.Configuration;

/// <summary>The type of a setting's value.</summary>
internal enum SettingKind
{
    Text,

    /// <summary>A file or directory. In a configuration file, it is relative to that file.</summary>
    Path,

    /// <summary>A list of strings: a JSON array in a file, comma-separated elsewhere.</summary>
    List,

    Whole,

    Decimal,

    Switch,
}

/// <summary>Which part of a setting's value is secret.</summary>
internal enum Secrecy
{
    None,

    /// <summary>The whole value.</summary>
    Value,

    /// <summary>The user info, path and query of a URL.</summary>
    Url,

    /// <summary>The passwords of a database connection string.</summary>
    ConnectionString,

    /// <summary>The content of the referenced file. The value is secret only if that content was pasted by accident.</summary>
    File,
}

/// <summary>The declaration of a setting. Its flag and environment variable are derived from its path.</summary>
/// <param name="Path">Dot-separated names; <c>[]</c> is a placeholder for a list index.</param>
/// <param name="Default">The value if the setting is unset; null if there is none or it is computed.</param>
/// <param name="Description">Human-readable description.</param>
internal abstract record Setting(string Path, SettingKind Kind, string? Default, string Description)
{
    /// <summary>Human-readable default; empty if there is none.</summary>
    public string DefaultText { get; init; } = Default ?? "";

    /// <summary>True if <see cref="DefaultText"/> is a keyword that may be written in place of omitting the setting.</summary>
    public bool HasDefaultKeyword => Default is null && DefaultText.Length > 0 && DefaultText.All(char.IsAsciiLetterLower);

    /// <summary>True if a change takes effect without a restart.</summary>
    public bool IsLive { get; init; }

    public Secrecy Secrecy { get; init; }

    /// <summary>The roles on which the setting has an effect. By default, those of its section.</summary>
    /// <remarks>Every role accepts every setting, so that the members of a cluster can share one configuration.</remarks>
    public IReadOnlyList<Role> Roles { get; init; } = Path.Split('.')[0] switch
    {
        "log" or "otlp" => Enum.GetValues<Role>(),
        "http" => [Role.Up, Role.Gateway],
        "cluster" => [Role.Silo, Role.Gateway],
        "health" => [Role.Silo],
        _ => [Role.Up, Role.Silo],
    };

    /// <summary>Lower bound of a number: inclusive for an integer, exclusive for a decimal.</summary>
    public int Min { get; init; }

    /// <summary>Inclusive upper bound of a number.</summary>
    public int Max { get; init; } = int.MaxValue;

    /// <summary>The description, followed by the bounds of an integer.</summary>
    public string Help => Kind == SettingKind.Whole ? $"{Description} ({Min} to {Max})" : Description;

    /// <summary>True if the setting references a file whose content is also watched for changes.</summary>
    public bool HasContent => Kind == SettingKind.Path && IsLive;

    /// <summary>True if the setting belongs to a list entry.</summary>
    public bool IsIndexed => Path.Contains("[]", StringComparison.Ordinal);

    /// <summary>The flag, such as <c>--http-open-read</c>. Settings of list entries have no flag and use <c>--set</c>.</summary>
    public string Flag => "--" + SplitWords('-').ToLowerInvariant();

    /// <summary>The environment variable, such as <c>OPSYNC_HTTP_OPEN_READ</c> or <c>OPSYNC_CHAINS_0_PEERS</c>.</summary>
    public string Variable => "OPSYNC_" + SplitWords('_').ToUpperInvariant().Replace("[]", "_N", StringComparison.Ordinal);

    /// <summary>
    /// Returns the setting path for an environment variable, or null if the variable belongs to another setting.
    /// </summary>
    public string? PathOf(string variable)
    {
        if (!IsIndexed) return variable == Variable ? Path : null;
        Match match = Regex.Match(variable, "^" + Variable.Replace("_N_", "_([0-9]{1,4})_", StringComparison.Ordinal) + "$");
        return match.Success ? Path.Replace("[]", $"[{match.Groups[1].Value}]", StringComparison.Ordinal) : null;
    }

    /// <summary>Returns this setting for one entry of its list.</summary>
    public Setting At(int index) => this with { Path = Path.Replace("[]", $"[{index}]", StringComparison.Ordinal) };

    /// <summary>Removes the indices from a path, to match the format of <see cref="Path"/>.</summary>
    public static string Generic(string path) => Regex.Replace(path, @"\[[0-9]{1,4}\]", "[]");

    private string SplitWords(char separator)
    {
        StringBuilder words = new();
        foreach (char c in Path)
        {
            if (char.IsUpper(c) && words.Length > 0 && words[^1] != separator) words.Append(separator);
            words.Append(c == '.' ? separator : c);
        }

        return words.ToString();
    }
}

/// <summary>A covariant view of a setting, so that a method can accept text settings with and without a default.</summary>
internal interface ISetting<out T>
{
    string Path { get; }
}

/// <summary>A setting whose value is read as <typeparamref name="T"/>.</summary>
/// <param name="Convert">Converts the validated items, of which there are none if there is no value and no default.</param>
internal sealed record Setting<T>(
    string Path, SettingKind Kind, string? Default, string Description, Func<IReadOnlyList<string>, T> Convert)
    : Setting(Path, Kind, Default, Description), ISetting<T>;

/// <summary>A setting that each entry of a list has. It is not a <see cref="Setting"/>, so reading requires an index.</summary>
internal abstract record EntrySetting(Setting Declaration);

/// <inheritdoc cref="EntrySetting"/>
internal sealed record EntrySetting<T>(Setting Declaration) : EntrySetting(Declaration)
{
    public Setting<T> this[int index] => (Setting<T>)Declaration.At(index);

    public static implicit operator EntrySetting<T>(Setting<T> declaration) => new(Declaration: declaration);
}
