using System.Security.Cryptography;
using System.Text;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;

namespace OpSync.Hosting.Reload;

/// <summary>Where a plan came from. It is read again when one of its files says something else.</summary>
/// <remarks>Kubernetes swaps a link for a changed file, and editors write anew or rename: only the text counts, never a time
/// stamp.</remarks>
internal sealed class ConfigSource
{
    /// <summary>Readings, until no file has changed within one.</summary>
    private const int TriesMax = 5;

    private readonly SettingValues _first;
    private readonly Role _role;
    private SettingValues _last;   // names the files that are looked at
    private Dictionary<string, ReadOnlyMemory<byte>> _lastValidFiles = [];   // what the files of the running plan say
    private string[] _tls;   // its certificate, key and CA, which only fit each other
    private byte[] _lastHash;
    private volatile TaskCompletionSource _reloadRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Made before the plan, so that no change in between is missed.</summary>
    public ConfigSource(SettingValues values, Role role)
    {
        (_first, _last, _role, _tls) = (values, values, role, TlsOf(values));
        _lastHash = HashFiles(out _lastValidFiles);
    }

    /// <summary>The configuration file; null for none, or for a pipe.</summary>
    public string? File => _first.ConfigFile is { } file && !SpecialFile.Is(file) ? Path.GetFullPath(file) : null;

    /// <summary>The configuration file, for people.</summary>
    public string Name => _first.ConfigFile is { } file ? Path.GetFileName(file) : "The configuration";

    /// <summary>Completes when somebody wants it read now.</summary>
    public Task ReloadRequested => _reloadRequested.Task;

    /// <summary>Has it read again at once, also if nothing has changed.</summary>
    public void RequestReload() => _reloadRequested.TrySetResult();

    /// <summary>True once after each change, and after <see cref="RequestReload"/>.</summary>
    public bool HasChanged()
    {
        byte[] now = HashFiles(out _);
        bool isRequested = ReloadRequested.IsCompleted, isNew = isRequested || !now.AsSpan().SequenceEqual(_lastHash);
        if (isRequested) _reloadRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _lastHash = now;
        return isNew;
    }

    /// <summary>Reads it as it is now. With a mistake in it, the former configuration counts; but secrets and keys that its files
    /// have now are taken all the same.</summary>
    /// <param name="errors">What is wrong with it; empty if nothing is.</param>
    public ServiceConfig? Read(out string errors)
    {
        _lastHash = [];   // if this fails, or a file changes meanwhile, there is news again
        ServiceConfig? plan = null;
        errors = "";
        Dictionary<string, ReadOnlyMemory<byte>> texts = [];
        for (int tries = 0; tries < TriesMax; tries++)
        {
            byte[] before = HashFiles(out texts);
            plan = Parse(out SettingValues values);
            errors = plan is null ? string.Join(' ', values.FormatErrors()) : "";
            if (!values.HasUnreadFile) _last = values;   // it may name other files
            if (plan is not null)
                (_lastValidFiles, _tls) = (texts.IntersectBy(values.Files, static t => t.Key).ToDictionary(), TlsOf(values));
            if (!HashFiles(out _).AsSpan().SequenceEqual(before)) continue;
            _lastHash = before;
            break;
        }

        return plan ?? ReadRenewed(texts);
    }

    /// <summary>The former configuration, with each of its other files as it is now, unless the mistake is there.</summary>
    private ServiceConfig? ReadRenewed(Dictionary<string, ReadOnlyMemory<byte>> texts)
    {
        ServiceConfig? plan = null;
        IEnumerable<string> changed = texts.Keys.Where(f => f != _first.ConfigFile
            && !(_lastValidFiles.TryGetValue(f, out ReadOnlyMemory<byte> previous) && texts[f].Span.SequenceEqual(previous.Span)));
        foreach (IGrouping<string, string> together in changed.GroupBy(f => _tls.Contains(f) ? "" : f).ToArray())
        {
            Dictionary<string, ReadOnlyMemory<byte>> mixed = new(_lastValidFiles);
            foreach (string file in together) mixed[file] = texts[file];
            if (TextFile.ReadWithOverrides(mixed, () => Parse(out _)) is { } renewed) (plan, _lastValidFiles) = (renewed, mixed);
        }

        return plan;
    }

    private static string[] TlsOf(SettingValues values) => [.. TlsFiles.Settings.Select(values.Text).OfType<string>()];

    private ServiceConfig? Parse(out SettingValues values)
    {
        values = _first.ReadAgain();
        return new ServiceConfigParser(values, _role).Parse();
    }

    /// <summary>A hash of all that the files say, and the text of each that can be read.</summary>
    private byte[] HashFiles(out Dictionary<string, ReadOnlyMemory<byte>> texts)
    {
        texts = [];
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (string file in _last.Files.Concat(_lastValidFiles.Keys).Distinct())
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"\n{file}\n"));
            if (SpecialFile.Is(file)) continue;   // a directory, or a pipe that has given its text
            if (TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out string? error)) texts[file] = text;
            hash.AppendData(error is null ? text.Span : Encoding.UTF8.GetBytes(error));
        }

        return hash.GetHashAndReset();
    }
}
