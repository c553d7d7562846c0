using System.Globalization;

namespace OpSync.Storage;

/// <summary>
/// All paths that an instance writes to, and its configuration file: the data directory, and any chain directories or identity
/// key outside it. Backup, checks and monitoring get their paths from here.
/// </summary>
/// <remarks>
/// The service records the paths in its data directory at startup, so that they are known without the configuration. By default,
/// and in a backup, each chain has a subdirectory named after its ID, and the identity is in <see cref="KeyName"/>.
/// </remarks>
public sealed class DataPaths
{
    /// <summary>File name of the identity key in a data directory.</summary>
    public const string KeyName = "identity.key";

    internal const string FileName = "places", DiskMarkerSuffix = ".on-disk";

    private const string KeyEntry = "key", ConfigEntry = "config";

    /// <param name="root">The data directory.</param>
    /// <param name="chains">
    /// Chain directories by chain ID; the last entry for an ID wins. Directories inside the data directory are not recorded.
    /// </param>
    /// <param name="keyFile">The identity key file; null if it is in the data directory.</param>
    /// <param name="configFile">The configuration file, or null if there is none.</param>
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

    /// <summary>Chain directories outside the data directory, by chain ID.</summary>
    public IReadOnlyDictionary<ulong, string> ExternalChains { get; }

    /// <summary>The identity key file, if it is outside the data directory.</summary>
    public string? KeyFile { get; }

    /// <summary>The configuration file, or null if unknown.</summary>
    public string? ConfigFile { get; }

    /// <summary>All directories.</summary>
    public IEnumerable<string> All => [Root, .. ExternalChains.Values];

    /// <summary>Returns the marker file that records which disk held a chain's blocks.</summary>
    public string DiskMarkerOf(ulong chainId) =>
        Path.Combine(Root, chainId.ToString(CultureInfo.InvariantCulture) + DiskMarkerSuffix);

    /// <summary>
    /// Reads the paths that the service recorded. A directory without the record, such as one from an older version, has no
    /// external paths.
    /// </summary>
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

    /// <summary>Records the paths. On a full disk the previous record is kept, so that a prune can still start.</summary>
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
