using System.Globalization;

namespace OpSync.Storage;

/// <summary>All places that a service writes to, and the file that it is configured by: its data directory, and those of chains
/// and of an identity that lie elsewhere.
/// Whoever copies, checks or watches what it keeps takes them from here.</summary>
/// <remarks>The service notes them in its data directory as it starts, so that they are known where its configuration is not.
/// In a copy, and wherever nobody says otherwise, a chain has a directory in there, named by its id, and the identity is
/// <see cref="KeyName"/>.</remarks>
public sealed class DataPaths
{
    /// <summary>The identity in a data directory.</summary>
    public const string KeyName = "identity.key";

    internal const string FileName = "places", DiskMarkerSuffix = ".on-disk";

    private const string KeyEntry = "key", ConfigEntry = "config";

    /// <param name="root">The data directory.</param>
    /// <param name="chains">Chains with their directories; the last one counts. Those within the data directory are found
    /// there.</param>
    /// <param name="keyFile">The identity; null if it lies in the data directory.</param>
    /// <param name="configFile">The configuration; null if it is in no file.</param>
    public DataPaths(
        string root, IEnumerable<KeyValuePair<ulong, string>> chains, string? keyFile = null, string? configFile = null)
    {
        ConfigFile = configFile is null ? null : Path.GetFullPath(configFile);
        Root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        SortedDictionary<ulong, string> external = [];
        foreach ((ulong id, string directory) in chains)
        {
            string path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
            if (IsInside(path)) external.Remove(id);
            else external[id] = path;
        }

        ExternalChains = external;
        KeyFile = keyFile is null || IsInside(Path.GetFullPath(keyFile)) ? null : Path.GetFullPath(keyFile);
    }

    /// <summary>The data directory.</summary>
    public string Root { get; }

    /// <summary>Directories of chains outside of it, by chain id.</summary>
    public IReadOnlyDictionary<ulong, string> ExternalChains { get; }

    /// <summary>The file with the identity, if it lies outside of it.</summary>
    public string? KeyFile { get; }

    /// <summary>The file with the configuration, wherever it lies; null if nobody knows one.</summary>
    public string? ConfigFile { get; }

    /// <summary>All directories.</summary>
    public IEnumerable<string> All => [Root, .. ExternalChains.Values];

    /// <summary>The file that says on which disk the blocks of a chain lay.</summary>
    public string DiskMarkerOf(ulong chainId) => Path.Combine(Root, chainId.ToString(CultureInfo.InvariantCulture) + DiskMarkerSuffix);

    /// <summary>As the service has noted them. A directory without a note, as of an older version, stands for itself.</summary>
    public static DataPaths Read(string root)
    {
        string file = Path.Combine(root, FileName);
        string[][] entries = File.Exists(file)
            ? [.. File.ReadAllLines(file).Select(static l => l.Split(' ', 2)).Where(static p => p.Length == 2)] : [];
        return new DataPaths(
            root,
            entries.Where(static p => p[0] is not (KeyEntry or ConfigEntry)).Select(
                static p => KeyValuePair.Create(ulong.Parse(p[0], NumberStyles.None, CultureInfo.InvariantCulture), p[1])),
            Array.Find(entries, static p => p[0] == KeyEntry)?[1], Array.Find(entries, static p => p[0] == ConfigEntry)?[1]);
    }

    /// <summary>Notes them. On a full disk the former note stays: a prune has to begin there.</summary>
    public void Save()
    {
        string file = Path.Combine(Root, FileName);
        string text = string.Concat(
            ExternalChains.Select(static c => string.Create(CultureInfo.InvariantCulture, $"{c.Key} {c.Value}\n")))
            + (KeyFile is null ? "" : $"{KeyEntry} {KeyFile}\n")
            + (ConfigFile is null ? "" : $"{ConfigEntry} {ConfigFile}\n");
        if (text == (File.Exists(file) ? File.ReadAllText(file) : "")) return;
        try
        {
            File.WriteAllText(file + ".new", text);
            File.Move(file + ".new", file, overwrite: true);
        }
        catch (IOException e) when (DiskFull.Is(e, Root))
        {
        }
    }

    private bool IsInside(string path) =>
        path == Root || path.StartsWith(Root + Path.DirectorySeparatorChar, StringComparison.Ordinal);
}
