using System.Security.Cryptography;
using System.Text;
using OpSync.Gateway;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Hosting.Reload;

/// <summary>The source of a configuration. Reloads it when the content of one of its files changes.</summary>
/// <remarks>Compares content, never timestamps: Kubernetes swaps a symlink, and editors recreate or rename files.</remarks>
internal sealed class ConfigSource
{
    /// <summary>Maximum attempts to read the files without one of them changing meanwhile.</summary>
    private const int TriesMax = 5;

    private readonly SettingValues _first;
    private readonly Role _role;
    private readonly AsyncSignal _reload = new();
    private SettingValues _last;   // determines the files to watch
    private SettingValues _lastParsed;   // the latest version that was a JSON object, whatever its other errors
    private ListedCredentials? _listed;   // null while the configuration is valid
    private Dictionary<string, ReadOnlyMemory<byte>> _lastValidFiles = [];   // file contents of the running configuration
    private string[] _tls;   // certificate, key and CA files, which must change together
    private string[] _tokenFiles;   // of the running configuration
    private byte[] _lastHash;
    private volatile Task _reloadRequested;   // stays completed until HasChanged reports the request

    /// <summary>Must be created before the configuration is parsed, so that no change in between is missed.</summary>
    public ConfigSource(SettingValues values, Role role)
    {
        _first = values;
        _last = values;
        _lastParsed = values;
        _role = role;
        _reloadRequested = _reload.Next;
        _tls = TlsOf(values);
        _tokenFiles = [.. TokenConfigParser.FilesOf(values)];
        _lastHash = HashFiles(out _lastValidFiles);
    }

    /// <summary>The configuration file, or null if there is none or it is a pipe.</summary>
    public string? File => _first.ConfigFile is { } file && !SpecialFile.Is(file) ? Path.GetFullPath(file) : null;

    /// <summary>Display name of the configuration file.</summary>
    public string Name => _first.ConfigFile is { } file ? Path.GetFileName(file) : "the configuration";

    /// <summary>The files that are watched for changes.</summary>
    public IEnumerable<string> Files => _last.Files;

    /// <summary>The file that lists the mounts of this process, in the format of proc_pid_mountinfo(5).</summary>
    public string MountInfo { get; init; } = "/proc/self/mountinfo";

    /// <summary>Completes when a reload is requested.</summary>
    public Task ReloadRequested => _reloadRequested;

    /// <summary>Loads the files as they are now. Returns null if they are invalid.</summary>
    public ServiceConfig? Load(ChainLoader loader) => loader.Load(_first.ReadAgain());

    /// <summary>Requests an immediate reload, even if nothing has changed.</summary>
    public void RequestReload() => _reload.Pulse();

    /// <summary>Returns true once after each change and after <see cref="RequestReload"/>.</summary>
    public bool HasChanged()
    {
        byte[] now = HashFiles(out _);
        bool isRequested = ReloadRequested.IsCompleted;
        bool isNew = isRequested || !now.AsSpan().SequenceEqual(_lastHash);
        if (isRequested) _reloadRequested = _reload.Next;
        _lastHash = now;
        return isNew;
    }

    /// <summary>
    /// Reads the current configuration. If it is invalid, the previous one stays in effect, but updated secret and key files are
    /// still applied, and <see cref="WithoutRevoked"/> removes the credentials that it no longer lists.
    /// </summary>
    /// <param name="errors">The validation errors; empty if there are none.</param>
    /// <param name="running">The running chains. One whose entry is invalid keeps its settings.</param>
    public ServiceConfig? Read(out string errors, IReadOnlyList<ChainConfig>? running = null)
    {
        running ??= [];
        ChainLoader loader = new(
            _role, [.. running.Select(static c => c.Entry).OfType<ChainEntry>()],
            chain => running.FirstOrDefault(c => c.Spec.ChainId == chain.Spec.ChainId) is { } same
                ? ChainIdentity.Of(same.Spec) : null);
        _lastHash = [];   // forces another reload if this one fails or a file changes meanwhile
        ServiceConfig? config = null;
        errors = "";
        Dictionary<string, ReadOnlyMemory<byte>> texts = [];
        for (int tries = 0; tries < TriesMax; tries++)
        {
            byte[] before = HashFiles(out texts);
            SettingValues values = _first.ReadAgain();
            config = loader.Load(values);
            errors = config is null ? string.Join(' ', values.FormatErrors()) : "";
            if (!values.HasUnreadFile) _last = values;   // the set of referenced files may have changed
            if (!values.HasUnparsedFile) _lastParsed = values;
            if (config is not null)
            {
                _lastValidFiles = texts.IntersectBy(values.Files, static t => t.Key).ToDictionary();
                _tls = TlsOf(values);
                _tokenFiles = [.. TokenConfigParser.FilesOf(values)];
            }

            if (!HashFiles(out _).AsSpan().SequenceEqual(before)) continue;
            _lastHash = before;
            break;
        }

        _listed = config is null ? new ListedCredentials(_lastParsed) : null;
        return config ?? ReadRenewed(texts, loader);
    }

    /// <summary>Returns the settings of the last valid configuration, without the credentials that were revoked since.</summary>
    public GatewaySettings WithoutRevoked(GatewaySettings valid) => _listed?.Restrict(valid) ?? valid;

    /// <summary>
    /// Returns the previous configuration with the current content of each referenced file, except for invalid ones.
    /// </summary>
    private ServiceConfig? ReadRenewed(Dictionary<string, ReadOnlyMemory<byte>> texts, ChainLoader loader)
    {
        ServiceConfig? config = null;
        IEnumerable<string> changed = texts.Keys.Where(f => f != _first.ConfigFile
            && !(_lastValidFiles.TryGetValue(f, out ReadOnlyMemory<byte> previous)
                && texts[f].Span.SequenceEqual(previous.Span)));
        IEnumerable<string> revoked = _tokenFiles.Where(f => _lastValidFiles.ContainsKey(f) && IsMissing(f));
        foreach (IGrouping<string, string> together in changed.Union(revoked).GroupBy(f => _tls.Contains(f) ? "" : f).ToArray())
        {
            Dictionary<string, ReadOnlyMemory<byte>> mixed = new(_lastValidFiles);
            foreach (string file in together)
            {
                if (texts.TryGetValue(file, out ReadOnlyMemory<byte> text)) mixed[file] = text;
                else mixed.Remove(file);
            }

            if (TextFile.ReadWithOverrides(mixed, () => Load(loader)) is { } renewed)
            {
                config = renewed;
                _lastValidFiles = mixed;
            }
        }

        return config;
    }

    private static bool IsMissing(string file) => !TextFile.TryRead(file, out _, out string? error) && error == TextFile.Missing;

    private static string[] TlsOf(SettingValues values) => [.. TlsFiles.AllSettings.Select(values.Get).OfType<string>()];

    /// <summary>Returns a hash of all file contents, and the content of each readable file.</summary>
    private byte[] HashFiles(out Dictionary<string, ReadOnlyMemory<byte>> texts)
    {
        texts = [];
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string file in _last.Files.Concat(_lastValidFiles.Keys).Distinct())
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"\n{file}\n"));
            if (SpecialFile.Is(file)) continue;   // a directory, or a pipe that was already read
            if (TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out string? error)) texts[file] = text;
            hash.AppendData(error is null ? text.Span : Encoding.UTF8.GetBytes(error));
        }

        return hash.GetHashAndReset();
    }
}
