using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <summary>
/// The configuration in a backup: a directory with the configuration file and all referenced files, from which another machine
/// can start.
/// </summary>
internal sealed class BackupConfig
{
    /// <summary>Name of the directory in the backup and in the restored data directory.</summary>
    public const string Directory = RestoredConfig.Directory;

    /// <summary>Settings whose files contain no secrets.</summary>
    private static readonly string[] Public = ["chains[].rollup", "cluster.tls.certificate", "cluster.tls.ca"];

    private readonly List<(string Name, byte[] Content)> _files = [];
    private readonly List<string> _missing = [];
    private readonly DataPaths _paths;
    private readonly bool _hasSecrets;

    private BackupConfig(DataPaths paths, bool hasSecrets)
    {
        _paths = paths;
        _hasSecrets = hasSecrets;
    }

    /// <summary>The files, by their names in the backup.</summary>
    public IReadOnlyList<(string Name, byte[] Content)> Files => _files;

    /// <summary>A message listing what the backup omits, or null if it omits nothing.</summary>
    public string? Missing => _missing.Count == 0 ? null : "Not copied: " + string.Join(", ", _missing.Distinct()) + ".";

    /// <summary>Returns instructions for starting from a restored data directory.</summary>
    public static string HowToStart(string directory)
    {
        if (RestoredConfig.Find(directory) is not { } file)
            return "The backup has no configuration file. Start the service with its original flags or file.";
        return AmbientConfig.HasFile
            ? $"Start the service. The local configuration applies; the backup's configuration is {file}."
            : $"The configuration and its files are in {Path.GetDirectoryName(file)}. Start the service: "
                + $"opsync up --config {file}";
    }

    /// <summary>
    /// Returns whether a file of the data directory is backed up. A configuration restored from an earlier backup is superseded
    /// by the current one. Without secrets, only store files are included, because any other file may be a key.
    /// </summary>
    public bool Includes(string name)
    {
        if (name.StartsWith(Directory + "/", StringComparison.Ordinal)) return _hasSecrets && _files.Count == 0;
        if (_hasSecrets || DirectorySnapshot.IsStored(name) || ChainDirectory.IsMetadataFile(name)) return true;
        if (name != DataPaths.KeyName) _missing.Add(Path.Combine(_paths.Root, name));
        return false;
    }

    /// <param name="paths">The service's paths, including its configuration file.</param>
    /// <param name="hasSecrets">False to omit files with secrets.</param>
    public static BackupConfig Read(DataPaths paths, bool hasSecrets)
    {
        BackupConfig copy = new(paths, hasSecrets);
        string? error = null;
        if (paths.ConfigFile is not { } file) copy._missing.Add("the configuration, which is not in a file");
        else if (!TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out error)) copy._missing.Add($"{file}, which {error}");
        else copy.Add(text, Path.GetDirectoryName(file)!);
        return copy;
    }

    private void Add(ReadOnlyMemory<byte> text, string directory)
    {
        try
        {
            // Strip comments, which may also contain secrets.
            if (!_hasSecrets) text = JsonSerializer.SerializeToUtf8Bytes(JsonMerge.Parse(text.Span), JsonMerge.Indented);

            // The data directory is the parent of this directory, wherever it is restored.
            string own = JsonMerge.Apply(text, new JsonObject { ["dataDir"] = ".." }, static (_, _) => false);
            own = JsonMerge.Replace(Encoding.UTF8.GetBytes(own), (path, value) => Rewrite(path, value, directory));
            if (!_hasSecrets) own = Secret.MaskKeys(own);   // a token may also be the name of an unknown setting
            _files.Add(($"{Directory}/{AmbientConfig.DefaultFile}", Encoding.UTF8.GetBytes(own)));
        }
        catch (JsonException)
        {
            // The file is invalid; the service is running with the configuration that it read earlier.
            if (_hasSecrets) _files.Add(($"{Directory}/{AmbientConfig.DefaultFile}", text.ToArray()));
            else _missing.Add($"{_paths.ConfigFile}, which is invalid, so its secrets cannot be identified");
        }
    }

    /// <summary>Returns the value of a setting in the backup, or null to leave it unchanged.</summary>
    private string? Rewrite(string path, string value, string directory)
    {
        if (path == "dataDir" || value.Length == 0) return null;
        // An unknown setting may be a misspelled secret. A list item's path is the list's path plus an index.
        Setting? setting = SettingTable.Find(path) ?? SettingTable.Find(path[..Math.Max(0, path.LastIndexOf('['))]);
        string? full = setting is not { Kind: SettingKind.Path } ? null : Expansion.FullPath(
            value, directory, (variable, isSet) =>
            {
                if (isSet || (!_hasSecrets && setting.Secrecy == Secrecy.File)) return;
                throw new UsageException(
                    $"Cannot back up {path}: the environment variable {variable} is not set. Set it as for the service.");
            });
        bool isRelocated = _hasSecrets && setting?.Path is "p2p.key" or "chains[].dataDir";
        if (full is not null && (isRelocated || Path.Exists(full))) return Relocate(setting!.Path, full);

        // A path that does not exist may be a secret that was pasted in place of its file.
        if (full is null && (_hasSecrets || (setting is not null && !MayBeSecret(setting.Path, value)))) return null;
        _missing.Add(full is null ? Secret.MaskKeys(path) : $"{path}, whose file does not exist");
        return _hasSecrets ? null : "";   // an empty value is treated as unset
    }

    /// <summary>
    /// True for settings that hold secrets, for misplaced keys, for URLs with user info, a path or a query, and for malformed
    /// URLs and token hashes.
    /// </summary>
    private static bool MayBeSecret(string setting, string value) =>
        setting is "postgres" or "cluster.secret" or "cluster.previousSecret"
        || setting.StartsWith("alerts.", StringComparison.Ordinal)
        || (setting == "http.tokens[].hash"
            ? value.Length != 64 || !value.All(char.IsAsciiHexDigit) : Secret.MaskKeys(value) != value)
        || value.Split(',').Any(item => Uri.TryCreate(item.Trim(), UriKind.Absolute, out Uri? url)
            && url.Scheme is "http" or "https" or "ws" or "wss"
                ? url.UserInfo.Length > 0 || url.PathAndQuery != "/" : SettingTable.Get(setting).Secrecy == Secrecy.Url);

    /// <summary>
    /// Returns the path in the backup of a file or directory that a setting references, or null to leave the setting unchanged.
    /// </summary>
    private string? Relocate(string setting, string full)
    {
        switch (setting)
        {
            case "p2p.key":
                // A key inside the data directory keeps its relative path.
                string within = Path.GetRelativePath(_paths.Root, full);
                bool isWithin = _paths.KeyFile is null && !within.StartsWith("../", StringComparison.Ordinal);
                return $"../{(isWithin ? within : DataPaths.KeyName)}";
            case "chains[].dataDir":
                string at = Path.TrimEndingDirectorySeparator(full);
                return _paths.ExternalChains.FirstOrDefault(e => e.Value == at) is { Value: not null } chain
                    ? $"../{chain.Key.ToString(CultureInfo.InvariantCulture)}" : $"../{Path.GetRelativePath(_paths.Root, at)}";
        }

        if (!_hasSecrets && !Public.Contains(setting))
        {
            _missing.Add(full);
            return null;
        }

        if (System.IO.Directory.Exists(full) || !TextFile.TryRead(full, out ReadOnlyMemory<byte> text, out _))
        {
            _missing.Add($"{full}, which cannot be read");
            return null;
        }

        string name = Path.GetFileName(full);
        string free = name;
        for (int i = 2; free == AmbientConfig.DefaultFile || (Find(free) is { } other && !text.Span.SequenceEqual(other)); i++)
            free = $"{i}-{name}";
        if (Find(free) is null) _files.Add(($"{Directory}/{free}", text.ToArray()));
        return free;

        byte[]? Find(string at) => _files.Find(f => f.Name == $"{Directory}/{at}").Content;
    }
}
