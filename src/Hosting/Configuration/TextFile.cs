using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting.Configuration;

/// <summary>
/// Reads hand-written files: settings, rollup configs, tokens and secrets. All of them accept the encodings that editors produce
/// and have consistent error messages.
/// </summary>
internal static class TextFile
{
    /// <summary>Maximum file size in bytes. Real files are a few kilobytes.</summary>
    public const int SizeMax = 1 << 20;

    /// <summary>Error text for a missing file.</summary>
    public const string Missing = "does not exist";

    /// <summary>Error text for an empty file.</summary>
    public const string Empty = "is empty";

    /// <summary>Start of the error text for a failed read, after which the file's content is unknown.</summary>
    public const string Unreadable = "cannot be read";

    /// <summary>Cached content of pipes, which can be read only once although the configuration is reloaded.</summary>
    private static readonly ConcurrentDictionary<string, ReadOnlyMemory<byte>> Pipes = new(StringComparer.Ordinal);

    /// <summary>Content that overrides files while this thread reads a configuration.</summary>
    [ThreadStatic]
    private static IReadOnlyDictionary<string, ReadOnlyMemory<byte>>? s_overrides;

    /// <summary>Runs a read with the content of some files overridden. Calls can be nested.</summary>
    public static T ReadWithOverrides<T>(IReadOnlyDictionary<string, ReadOnlyMemory<byte>> texts, Func<T> read)
    {
        IReadOnlyDictionary<string, ReadOnlyMemory<byte>>? outer = s_overrides;
        s_overrides = outer is null ? texts : texts.UnionBy(outer, static t => t.Key).ToDictionary();
        try
        {
            return read();
        }
        finally
        {
            s_overrides = outer;
        }
    }

    /// <summary>Reads a file as UTF-8 without a byte order mark.</summary>
    /// <param name="path">A file or pipe.</param>
    /// <param name="error">The error, phrased to follow the file name (<c>is a directory, not a file</c>), or null.</param>
    public static bool TryRead(string path, out ReadOnlyMemory<byte> text, [NotNullWhen(false)] out string? error)
    {
        error = null;
        if (s_overrides?.TryGetValue(path, out text) == true) return true;
        text = default;
        if (Directory.Exists(path))
        {
            error = "is a directory, not a file";   // Docker creates a directory if a file to mount is missing
            return false;
        }

        bool isOnce = SpecialFile.Is(path);
        if (isOnce && Pipes.TryGetValue(path, out text))
        {
            error = null;
            return true;
        }

        try
        {
            using FileStream file = new(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            byte[] bytes = new byte[file.CanSeek && file.Length > 0 ? (int)Math.Min(file.Length, SizeMax) + 1 : SizeMax + 1];
            int size = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            if (size > SizeMax) error = "is larger than 1 MiB";
            else if (!FileText.TryRead(bytes.AsMemory(0, size), out text, out string? fault))
                error = $"is {fault}: save it as UTF-8";
            else error = null;
            if (isOnce && error is null) Pipes[path] = text;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            error = Missing;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error = $"{Unreadable}: {e.Message}";
        }

        return error is null;
    }

    /// <summary>Reads a file that holds a single value, such as a token, and trims surrounding whitespace.</summary>
    public static bool TryReadTrimmed(string path, [NotNullWhen(true)] out string? value, [NotNullWhen(false)] out string? error)
    {
        value = TryRead(path, out ReadOnlyMemory<byte> text, out error) ? Encoding.UTF8.GetString(text.Span).Trim() : null;

        // A long name without an extension is probably the secret itself, pasted in place of its file.
        if (error == Missing && Path.GetFileName(path) is { Length: >= 32 } name && !Path.HasExtension(name))
            Redactor.Register(name);
        if (value is not { Length: 0 }) return value is not null;
        error = Empty;
        return false;
    }

    /// <summary>Reads a JWT secret file in the format of execution clients and op-node.</summary>
    public static bool TryReadSecret(
        string path, [NotNullWhen(true)] out JwtSecret? secret, [NotNullWhen(false)] out string? error)
    {
        secret = null;
        if (!TryReadTrimmed(path, out string? value, out error)) return false;
        if (JwtSecret.TryParse(value, out secret)) return true;
        error = "must hold 64 hex digits and nothing else";
        return false;
    }
}
