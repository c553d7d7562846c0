using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Arguments;

/// <summary>The configuration in effect where a command runs: the configuration file, overridden by the environment.</summary>
internal static class AmbientConfig
{
    public const string DefaultFile = "opsync.json";

    /// <summary>Environment variable that specifies the configuration file if no flag does.</summary>
    public const string ConfigVariable = "OPSYNC_CONFIG";

    /// <summary>True if a local configuration file exists or is specified.</summary>
    public static bool HasFile => FileInVariable is not null || Path.Exists(DefaultFile);

    /// <summary>An empty variable counts as unset, as those of the settings do.</summary>
    private static string? FileInVariable => Variables.Get(ConfigVariable) is { Length: > 0 } file ? file : null;

    public static SettingValues Read(string? file = null)
    {
        SettingValues values = new();
        file ??= FileInVariable;
        if (file is null && Path.Exists(DefaultFile))
        {
            // The file was not specified explicitly, so report that it is used.
            file = DefaultFile;
            values.Note = $"Settings are taken from {Path.GetFullPath(file)}.";
        }

        if (file is not null) values.AddFile(file);
        values.AddEnvironment(Environment.GetEnvironmentVariables());
        return values;
    }

    /// <summary>
    /// Returns where the locally configured service stores its blocks: the database if there is one, otherwise the directory.
    /// </summary>
    public static (string DataDir, string? Postgres) Stores(string? file = null)
    {
        SettingValues values = Read(file);
        if (values.Note is { } note) Terminal.WriteError(note);
        return values.HasUnreadFile
            ? throw new UsageException(string.Join('\n', values.FormatErrors()))
            : (values.DataDir, values.Get(Settings.Postgres));
    }

    /// <summary>
    /// Returns all directories of the service that owns a data directory: those it recorded, plus those in the local
    /// configuration if that is for the same service.
    /// </summary>
    public static DataPaths Paths(string dataDir)
    {
        DataPaths recorded = DataPaths.Read(dataDir);
        SettingValues values = Read();
        if (values.HasUnreadFile || values.Has(Settings.Postgres) || !IsSame(values.DataDir, recorded.Root)) return recorded;
        string? key = !values.IsUnresolved(Settings.P2pKey) ? values.Get(Settings.P2pKey) ?? recorded.KeyFile
            : recorded.KeyFile
                ?? throw new UsageException($"{values.Problems.First(static p => p.Path == Settings.P2pKey.Path)}");
        return new DataPaths(
            dataDir, [.. recorded.Chains, .. Configured(values, recorded)], key, values.ConfigFile ?? recorded.ConfigFile);
    }

    /// <summary>True if the service with this data directory keeps its blocks in a database.</summary>
    public static bool HasDatabase(string dataDir)
    {
        SettingValues values = Read();
        return values.Has(Settings.Postgres) && IsSame(values.DataDir, dataDir);
    }

    /// <summary>Every command calls this before it writes to a SQLite store. Warns if a network disk is allowed.</summary>
    /// <param name="file">The configuration file that a flag names, if any.</param>
    /// <exception cref="UsageException">A directory is on a network file system, and the settings do not allow that.</exception>
    public static void RequireLocalDisk(IEnumerable<string> directories, string? file = null)
    {
        if (directories.Select(new MountCheck().FindNetworkDisk).FirstOrDefault(static w => w is not null) is not { } warning)
            return;
        if (!Read(file).Get(Settings.AllowNetworkDisk)) throw new UsageException($"{warning} {NetworkDisk.Override}");
        Terminal.WriteError($"warning: {warning}");
    }

    /// <summary>Returns the identity file of the locally configured service, or what takes its place in a cluster.</summary>
    public static string Identity()
    {
        SettingValues values = Read();
        string path = Path.GetFullPath(
            values.Get(Settings.P2pKeyDir) ?? values.Get(Settings.P2pKey)
                ?? Path.Combine(values.DataDir, IdentityFile.DefaultName));
        return values.Has(Settings.ClusterSecret) && !Path.Exists(path) ? Settings.ClusterSecret.Path : path;
    }

    private static bool IsSame(string one, string other) =>
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(one)) == Path.TrimEndingDirectorySeparator(Path.GetFullPath(other));

    /// <summary>Returns the chains that have a separate directory, and those that were moved back from one.</summary>
    private static IEnumerable<KeyValuePair<ulong, string>> Configured(SettingValues values, DataPaths recorded)
    {
        foreach (int index in values.Entries(Settings.Chains))
        {
            string? own = values.Get(Settings.ChainDataDir[index]);
            if (own is null && recorded.Chains.Count == 0) continue;
            ulong id = (own is null ? null : DataDirectory.Identify(own)?.ChainId)
                ?? ValueParser.Chain(values.Get(Settings.ChainNetwork[index]), values.Get(Settings.ChainRollup[index])).ChainId;
            string directory = own ?? ChainDirectory.Of(recorded.Root, id);
            if (own is not null || DataDirectory.HasBlocks(directory)) yield return KeyValuePair.Create(id, directory);
        }
    }
}
