using System.IO.Compression;
using Microsoft.Win32.SafeHandles;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Cli.Output;

/// <summary>Writes files atomically. Output to a pipe is streamed.</summary>
internal static class NewFile
{
    /// <summary>Help text for an output file argument.</summary>
    public const string Help = "File to write, gzip if its name ends in .gz; it appears only when it is complete; - for stdout";

    private const int BufferSize = 1 << 20;

    /// <summary>True if a name refers to stdout, in which case nothing else may be printed there.</summary>
    public static bool IsStdout(string target) => target is "-" or "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1";

    /// <summary>
    /// Opens stdout for data. The console's own stream ignores a broken pipe, so a failed transfer would appear to succeed.
    /// </summary>
    public static Stream OpenStdout() => OperatingSystem.IsLinux() && SpecialFile.Is("/proc/self/fd/1")
        ? new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0)
        : Console.OpenStandardOutput();

    /// <summary>Writes a file. In interactive mode, asks before replacing an existing one.</summary>
    /// <param name="isForced">True to replace an existing file without asking.</param>
    /// <param name="isPrivate">True if only the owner may read the file.</param>
    public static async Task WriteAsync(
        string target, bool isForced, Func<Stream, CancellationToken, Task> write, CancellationToken cancellationToken,
        bool isPrivate = false)
    {
        if (Directory.Exists(target)) throw new UsageException($"'{target}' is a directory, not a file.");
        if (IsStdout(target) || SpecialFile.Is(target))   // a special file must not be replaced
        {
            await using Stream output = IsStdout(target)
                ? new BufferedStream(OpenStdout(), BufferSize)
                : new FileStream(target, FileMode.Open, FileAccess.Write, FileShare.ReadWrite, BufferSize);
            await PackAsync(output);
            return;
        }

        if (File.Exists(target) && !isForced
            && !await Prompt.IsConfirmedAsync($"'{target}' exists. Replace it?", cancellationToken))
        {
            throw new CommandFailedException($"'{target}' was not changed.");
        }

        // Preserve a symlink, which may point to a larger disk.
        string file = new FileInfo(target).LinkTarget is null
            ? target : File.ResolveLinkTarget(target, returnFinalTarget: true)!.FullName;
        using AtomicFile replacement = AtomicFile.BeginReplace(file, isPrivate, BufferSize);
        await PackAsync(replacement.Stream);
        replacement.Commit();

        async Task PackAsync(Stream stream)
        {
            if (!target.EndsWith(".gz", StringComparison.OrdinalIgnoreCase))
            {
                await write(stream, cancellationToken);
                return;
            }

            await using GZipStream packed = new(stream, CompressionLevel.Fastest, leaveOpen: true);
            await write(packed, cancellationToken);
        }
    }
}
