using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;

namespace OpSync.Hosting.Configuration;

/// <summary>Reads the files that people write: settings, rollup configurations, tokens, secrets. One way for all of them, so that each takes
/// what an editor makes of it and says the same where it cannot be read.</summary>
internal static class TextFile
{
    /// <summary>Longest file read, in bytes; real ones have a few kilobytes.</summary>
    public const int SizeMax = 1 << 20;

    /// <summary>What is said of a file that is not there.</summary>
    public const string Missing = "does not exist";

    /// <summary>What is said of a file that somebody has yet to fill.</summary>
    public const string Empty = "is empty";

    /// <summary>What pipes have given: they give it once, and a configuration is read again.</summary>
    private static readonly ConcurrentDictionary<string, ReadOnlyMemory<byte>> s_pipes = new(StringComparer.Ordinal);

    /// <summary>What counts in place of files while this thread reads a configuration.</summary>
    [ThreadStatic]
    private static IReadOnlyDictionary<string, ReadOnlyMemory<byte>>? s_overrides;

    /// <summary>Reads something while some files say what they said before.</summary>
    public static T ReadWithOverrides<T>(IReadOnlyDictionary<string, ReadOnlyMemory<byte>> texts, Func<T> read)
    {
        s_overrides = texts;
        try
        {
            return read();
        }
        finally
        {
            s_overrides = null;
        }
    }

    /// <summary>Reads a file as UTF-8 without a byte order mark.</summary>
    /// <param name="path">The file; a pipe will do.</param>
    /// <param name="error">What is wrong, to follow the file's name: <c>is a directory, not a file</c>; or null.</param>
    public static bool TryRead(string path, out ReadOnlyMemory<byte> text, [NotNullWhen(false)] out string? error)
    {
        error = null;
        if (s_overrides?.TryGetValue(path, out text) == true) return true;
        text = default;
        if (Directory.Exists(path))
        {
            error = "is a directory, not a file";   // Docker makes one where a file to mount is missing
            return false;
        }

        bool isOnce = SpecialFile.Is(path);
        if (isOnce && s_pipes.TryGetValue(path, out text))
        {
            error = null;
            return true;
        }

        try
        {
            using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            byte[] bytes = new byte[file.CanSeek && file.Length > 0 ? (int)Math.Min(file.Length, SizeMax) + 1 : SizeMax + 1];
            int size = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            if (size > SizeMax) error = "is larger than 1 MiB";
            else if (!FileText.TryRead(bytes.AsMemory(0, size), out text, out string? fault)) error = $"is {fault}: save it as UTF-8";
            else error = null;
            if (isOnce && error is null) s_pipes[path] = text;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            error = Missing;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error = $"cannot be read: {e.Message}";
        }

        return error is null;
    }

    /// <summary>Reads a file that holds one word, such as a token: without the spaces and line ends around it.</summary>
    public static bool TryReadTrimmed(string path, [NotNullWhen(true)] out string? value, [NotNullWhen(false)] out string? error)
    {
        value = TryRead(path, out ReadOnlyMemory<byte> text, out error) ? Encoding.UTF8.GetString(text.Span).Trim() : null;
        if (value is not { Length: 0 }) return value is not null;
        error = Empty;
        return false;
    }

    /// <summary>Reads a file that holds a secret, as execution clients and op-node keep it.</summary>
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
