using System.Globalization;
using System.Text;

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

    internal const string FileName = "places";
    internal const string DiskMarkerSuffix = ".on-disk";

    private const string KeyEntry = "key";
    private const string ConfigEntry = "config";

    /// <param name="root">The data directory.</param>
    /// <param name="chains">Chain directories by chain ID; the last entry for an ID wins.</param>
    /// <param name="keyFile">The identity key file; null if it is in the data directory.</param>
    /// <param name="configFile">The configuration file, or null if there is none.</param>
    public DataPaths(
        string root, IEnumerable<KeyValuePair<ulong, string>> chains, string? keyFile = null, string? configFile = null)
    {
        ConfigFile = configFile is null ? null : Path.GetFullPath(configFile);
        Root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        SortedDictionary<ulong, string> custom = [];
        foreach ((ulong id, string directory) in chains)
        {
            string path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
            if (path == Root || path == DefaultDirectoryOf(id)) custom.Remove(id);
            else custom[id] = path;
        }

        Chains = custom;
        ExternalChains = new SortedDictionary<ulong, string>(custom.Where(c => !IsInside(c.Value)).ToDictionary());
        KeyFile = keyFile is null || IsInside(Path.GetFullPath(keyFile)) ? null : Path.GetFullPath(keyFile);
    }

    /// <summary>The data directory.</summary>
    public string Root { get; }

    /// <summary>Chain directories other than the default ones, by chain ID.</summary>
    public IReadOnlyDictionary<ulong, string> Chains { get; }

    /// <summary>Chain directories outside the data directory, by chain ID.</summary>
    public IReadOnlyDictionary<ulong, string> ExternalChains { get; }

    /// <summary>The identity key file, if it is outside the data directory.</summary>
    public string? KeyFile { get; }

    /// <summary>The configuration file, or null if unknown.</summary>
    public string? ConfigFile { get; }

    /// <summary>All directories.</summary>
    public IEnumerable<string> All => [Root, .. ExternalChains.Values];

    /// <summary>Returns the marker file that records which disk held a chain's blocks.</summary>
    public string DiskMarkerOf(ulong chainId) => DefaultDirectoryOf(chainId) + DiskMarkerSuffix;

    /// <summary>Returns the directory of a chain for which none is configured.</summary>
    public string DefaultDirectoryOf(ulong chainId) => Path.Combine(Root, chainId.ToString(CultureInfo.InvariantCulture));

    /// <summary>Verifies that each chain with its own directory or disk has a block store there.</summary>
    /// <exception cref="IOException">A store is missing, typically because its disk is not mounted.</exception>
    public void CheckMounted()
    {
        foreach ((ulong id, string directory) in Chains) Check(id, directory, "");

        // A disk may be mounted at the default directory, and older versions record no directories inside the data directory.
        foreach (string marker in Directory.GetFiles(Root, "*" + DiskMarkerSuffix))
        {
            if (ulong.TryParse(Path.GetFileNameWithoutExtension(marker), CultureInfo.InvariantCulture, out ulong id)
                && !Chains.ContainsKey(id) && !DataDirectory.HasBlocks(DefaultDirectoryOf(id))
                && File.ReadAllLines(marker) is [var directory, ..])
            {
                Check(id, directory, $" If the chain is no longer used, delete {marker}.");
            }
        }

        static void Check(ulong id, string directory, string advice)
        {
            if (!DataDirectory.HasBlocks(directory))
                throw new IOException($"No blocks of chain {id} found in {directory}. Is its disk mounted?{advice}");
        }
    }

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
            Chains.Select(static c => string.Create(CultureInfo.InvariantCulture, $"{c.Key} {c.Value}\n")))
            + (KeyFile is null ? "" : $"{KeyEntry} {KeyFile}\n")
            + (ConfigFile is null ? "" : $"{ConfigEntry} {ConfigFile}\n");
        if (text == (File.Exists(file) ? File.ReadAllText(file) : "")) return;
        try
        {
            AtomicFile.Replace(file, Encoding.UTF8.GetBytes(text));
        }
        catch (IOException e) when (DiskFull.Is(e, Root))
        {
        }
    }

    private bool IsInside(string path) =>
        path == Root || path.StartsWith(Root + Path.DirectorySeparatorChar, StringComparison.Ordinal);
}
