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

/// <summary>A setting's path in the configuration file, and the flag and environment variable derived from it.</summary>
/// <param name="Path">Dot-separated names; <c>[]</c> is a placeholder for a list index.</param>
/// <param name="Default">Human-readable default.</param>
/// <param name="Description">Human-readable description.</param>
internal sealed record Setting(string Path, SettingKind Kind, string Default, string Description)
{
    /// <summary>Settings that support hot reload. All others require a restart.</summary>
    private static readonly string[] s_live =
    [
        "chains[].rollup", "chains[].peers", "chains[].endpoints", "chains[].anchors", "chains[].source", "chains[].signer",
        "chains[].l1", "chains[].follow.", "chains[].keep", "chains[].receipts", "chains[].state.", "chains[].trustPosted",
        "nodes[].", "fetch.", "p2p.peerRate", "p2p.serveRate", "http.hosts", "http.openRead", "http.jwtSecret", "http.tokens[].",
        "http.limits.", "cluster.tls.", "alerts.", "pair.",
    ];

    /// <summary>True if a change takes effect without a restart.</summary>
    public bool IsLive => Array.Exists(s_live, l => Path.StartsWith(l, StringComparison.Ordinal));

    /// <summary>True if the setting references a file whose content is also watched for changes.</summary>
    public bool HasContent => Kind == SettingKind.Path && IsLive;

    /// <summary>True if it belongs to an entry of a list.</summary>
    public bool IsIndexed => Path.Contains("[]", StringComparison.Ordinal);

    /// <summary>The flag, such as <c>--http-open-read</c>. Settings of list entries have no flag and use <c>--set</c>.</summary>
    public string Flag => "--" + SplitWords('-').ToLowerInvariant();

    /// <summary><c>OPSYNC_HTTP_OPEN_READ</c>, <c>OPSYNC_CHAINS_0_PEERS</c>.</summary>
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
