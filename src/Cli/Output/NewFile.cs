using System.IO.Compression;
using Microsoft.Win32.SafeHandles;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage;

namespace OpSync.Cli.Output;

/// <summary>Writes files that appear only when they are complete. Into a pipe it writes as it goes.</summary>
internal static class NewFile
{
    /// <summary>How an argument that is such a file is explained.</summary>
    public const string Help = "File to write, gzip if its name ends in .gz; it appears only when it is complete; - for stdout";

    private const int BufferSize = 1 << 20;

    /// <summary>Whether a name stands for stdout, where nothing else may then be said.</summary>
    public static bool IsStdout(string target) => target is "-" or "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1";

    /// <summary>Opens stdout for data. The console's own stream passes over a pipe whose reader has gone, so a copy that nobody
    /// took would look whole.</summary>
    public static Stream OpenStdout() => OperatingSystem.IsLinux() && SpecialFile.Is("/proc/self/fd/1")
        ? new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0)
        : Console.OpenStandardOutput();

    /// <summary>Writes one. Whoever sits at a terminal is asked before another file is replaced.</summary>
    /// <param name="isForced">True to replace another without a question.</param>
    /// <param name="isPrivate">True if nobody else may read it.</param>
    public static async Task WriteAsync(
        string target, bool isForced, Func<Stream, CancellationToken, Task> write, CancellationToken cancellationToken,
        bool isPrivate = false)
    {
        if (Directory.Exists(target)) throw new UsageException($"'{target}' is a directory, not a file.");
        if (IsStdout(target) || SpecialFile.Is(target))   // to put a file in its place would take it from everybody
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
            throw new IOException($"'{target}' stays as it was.");
        }

        // A link stays one: it may lead to a larger disk.
        string file = new FileInfo(target).LinkTarget is null
            ? target : File.ResolveLinkTarget(target, returnFinalTarget: true)!.FullName;
        string partial = file + ".by-opsync.partial";   // FILE.partial may be the download of another program
        File.Delete(partial);   // of a process that was killed: it may have other rights
        FileStreamOptions options = new()
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            BufferSize = BufferSize,
        };
        if (isPrivate && !OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        try
        {
            await using (FileStream stream = new(partial, options))
            {
                await PackAsync(stream);
                DiskSync.Flush(stream);
            }

            File.Move(partial, file, overwrite: true);
        }
        catch
        {
            File.Delete(partial);
            throw;
        }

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
