using System.CommandLine;
using System.Formats.Tar;
using System.Globalization;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <c>opsync backup</c> and <c>restore</c>: online backup and restore of a service's data directory.
internal static class BackupCommands
{
    private const string Pipe = "-";

    public static Command Backup()
    {
        Argument<string> target = new("DIR")
        {
            Description = "New directory for the backup, or - to write a tar archive to stdout",
        };
        Option<string?> dataDir = CommonOptions.ServiceDir();
        Option<bool> withoutSecrets = new("--without-secrets")
        {
            Description = "Omit the identity key, secret files and secret settings",
        };
        Command command = new(
            "backup", "Back up a service's data, configuration and keys, even while it runs. "
                + "Use pg_dump for data in PostgreSQL.")
        {
            target, dataDir, withoutSecrets,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            string to = parsed.GetValue(target)!;
            string from = FindSource(parsed.GetValue(dataDir));
            if (to == Pipe && !Console.IsOutputRedirected)
                throw new UsageException("Cannot write a backup to a terminal. Redirect it: opsync backup - >FILE");
            DataPaths paths = AmbientConfig.Paths(from);
            string[] scratchParents = [from, Path.GetTempPath()];
            foreach (string parent in scratchParents) StagingDirectory.DeleteLeftovers(parent);
            bool hasSecrets = !parsed.GetValue(withoutSecrets);
            BackupConfig config = BackupConfig.Read(paths, hasSecrets);
            using StagingDirectory copy = to == Pipe
                ? StagingDirectory.In(scratchParents, paths.All.Sum(DatabaseBytes)) : StagingDirectory.For(to);
            string databases = NewIn(copy.Location, ".databases");
            using (DirectorySnapshot snapshot = DirectorySnapshot.Take(paths, databases))
            {
                using Progress progress = new(snapshot.Files.Sum(static f => f.Length));
                if (to == Pipe)
                {
                    await using TarWriter tar = new(NewFile.OpenStdout(), TarEntryFormat.Pax, leaveOpen: true);
                    await CopyAsync(snapshot, config, progress, (name, content) => AddAsync(
                        tar, name, content, cancellationToken));
                }
                else
                {
                    await CopyAsync(snapshot, config, progress, (name, content) => WriteAsync(
                        Path.Combine(copy.Location, name), content, cancellationToken));
                    Directory.Delete(databases, recursive: true);
                    copy.Finish();
                }

                foreach ((ulong chain, string directory) in paths.ExternalChains)
                    Terminal.WriteError($"Copied chain {chain} from {directory}.");
                if (config.Missing is { } missing) Terminal.WriteError(missing);
                if (!hasSecrets)
                {
                    Terminal.WriteError(
                        "Not copied: the identity key. Without it, nodes that were added by command must be added again.");
                }
                else if (paths.KeyFile is { } key)
                {
                    Terminal.WriteError(File.Exists(key)
                        ? $"Copied the identity key from {key}." : $"Not copied: the identity key. {key} is missing.");
                }

                if (AmbientConfig.HasDatabase(from))
                    Terminal.WriteError("Not copied: the data in PostgreSQL. Use pg_dump for it.");
                Terminal.WriteError(
                    $"{progress.Done} copied. To move the service, stop it here and run " +
                    $"'opsync restore {to}' on the other machine.");
            }

            return ExitCode.Done;
        });
        return command;
    }

    public static Command Restore()
    {
        Argument<string> source = new("DIR")
        {
            Description = "Directory created by 'opsync backup', or - to read its tar archive from stdin",
        };
        Option<string?> dataDir = CommonOptions.ServiceDir();
        Command command = new("restore", "Restore a backup into a service's data directory.") { source, dataDir };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            string from = parsed.GetValue(source)!;
            string to = parsed.GetValue(dataDir) ?? AmbientConfig.Stores().DataDir;
            if (from != Pipe && !IsData(from)) throw new UsageException($"'{from}' is not a backup: it contains no OpSync data.");
            using RestoreTargets copy = new(AmbientConfig.Paths(to), new MountCheck());
            using Progress progress = new(from == Pipe ? 0 : Files(from).Sum(static f => new FileInfo(f).Length));
            BackupChecksums sums = new();
            if (from == Pipe)
            {
                await ReadTarAsync(Console.OpenStandardInput(), copy.Root, ReadAsync, cancellationToken);
            }
            else
            {
                foreach (string file in Files(from))
                {
                    await using FileStream content = File.OpenRead(file);
                    await ReadAsync(Path.GetRelativePath(from, file), content);
                }
            }

            if (!IsData(copy.Root)) throw new CommandFailedException("The input is not a backup: it contains no OpSync data.");
            bool isChecked = sums.Check(copy.Root);
            copy.Finish();
            Terminal.WriteError($"{progress.Done} restored to {Path.GetFullPath(to)}. {BackupConfig.HowToStart(to)}");
            foreach (string chain in copy.Elsewhere)
                Terminal.WriteError($"Restored a chain to its configured directory {chain}.");
            if (copy.KeyNote is { } note) Terminal.WriteError(note);
            if (!isChecked)
                Terminal.WriteError("This backup is from a version without checksums. Check it with 'opsync blocks verify'.");
            return ExitCode.Done;

            Task ReadAsync(string name, Stream content) => sums.ReadAsync(
                name, content, progress.Add, c => WriteAsync(copy.PathOf(name), c, cancellationToken));
        });
        return command;
    }

    private static string FindSource(string? named)
    {
        (string directory, string? database) = named is null ? AmbientConfig.Stores() : (named, null);
        if (database is not null)
        {
            throw new UsageException(
                "The data is in PostgreSQL: back it up with pg_dump. The database has all blocks and state, but "
                + $"not the identity key, which decrypts the stored secrets: copy {AmbientConfig.Identity()} too.");
        }

        return IsData(directory)
            ? directory
            : throw new UsageException($"'{directory}' contains no OpSync data. Specify the directory with --data-dir.");
    }

    private static bool IsData(string directory)
    {
        // Throw if the directory is unreadable; otherwise it would appear to be empty.
        if (Directory.Exists(directory)) Directory.GetFileSystemEntries(directory);
        if (StagingMarkers.IsPartlyRestored(directory))
        {
            throw new CommandFailedException(
                $"'{directory}' contains an incomplete backup: the command was interrupted while moving its files. "
                + $"Run it again, or move the files in '{Path.Combine(directory, StagingMarkers.Partial)}' up one level.");
        }

        ChainMove.ThrowIfInterrupted(directory);
        return ChainDirectory.HasData(directory);
    }

    private static long DatabaseBytes(string directory) => Files(directory).Where(static f => Path.GetExtension(f) == ".db")
        .Sum(static f => new FileInfo(f).Length);

    private static string NewIn(string directory, string name) =>
        Directory.CreateDirectory(Path.Combine(directory, name)).FullName;

    /// <summary>Lists the files of a backup, excluding file system metadata and leftovers of unfinished backups.</summary>
    private static string[] Files(string directory) =>
        [.. Directory.GetFiles(directory).Where(static f => Path.GetFileName(f) != StagingMarkers.Running),
            .. Directory.GetDirectories(directory).Where(static d => !DirectorySnapshot.IsForeign(d)).SelectMany(Files)];

    /// <summary>Writes each file of a backup, followed by the checksum file.</summary>
    private static async Task CopyAsync(
        DirectorySnapshot snapshot, BackupConfig config, Progress progress, Func<string, Stream, Task> write)
    {
        BackupChecksums sums = new();
        foreach ((string name, byte[] text) in config.Files)
        {
            using MemoryStream content = new(text);
            await sums.ReadAsync(name, content, progress.Add, c => write(name, c));
        }

        foreach (SnapshotFile file in snapshot.Files)
        {
            if (!config.Includes(file.Name)) continue;
            await using Stream content = file.Read();
            await sums.ReadAsync(file.Name, content, progress.Add, c => write(file.Name, c));
            file.Dispose();   // a file that the service has deleted occupies disk space while it is open here
        }

        using MemoryStream list = new(sums.Text);
        await write(DirectorySnapshot.SumsFile, list);
    }

    private static Task AddAsync(TarWriter tar, string name, Stream content, CancellationToken cancellationToken) =>
        tar.WriteEntryAsync(
            new PaxTarEntry(TarEntryType.RegularFile, name)
            {
                DataStream = content,
                Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            },
            cancellationToken);

    private static async Task ReadTarAsync(
        Stream input, string directory, Func<string, Stream, Task> readAsync, CancellationToken cancellationToken)
    {
        CheckedTar checkedTar = new(input);
        await using TarReader tar = new(checkedTar);
        try
        {
            while (await tar.GetNextEntryAsync(copyData: false, cancellationToken) is { } entry)
            {
                // A backup contains only regular files under its root. Reject any other entry.
                string path = Path.GetFullPath(Path.Combine(directory, entry.Name));
                if (entry.EntryType != TarEntryType.RegularFile ||
                    !path.StartsWith(directory + Path.DirectorySeparatorChar, StringComparison.Ordinal))
                {
                    throw new CommandFailedException(
                        $"The input is not a backup: unexpected entry '{Terminal.Clean(entry.Name)}'.");
                }

                await readAsync(Path.GetRelativePath(directory, path), entry.DataStream ?? Stream.Null);
            }

            if (!checkedTar.HasEnded) throw new EndOfStreamException("the archive is truncated.");
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException)
        {
            throw new CommandFailedException($"The input is not a complete backup: {e.Message}", e);
        }
    }

    private static async Task WriteAsync(string path, Stream content, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        FileStreamOptions options = new()
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            Options = FileOptions.Asynchronous,
        };

        // The backup contains keys, so only the owner may read it.
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        await using FileStream file = new(path, options);
        await content.CopyToAsync(file, 1 << 20, cancellationToken);
        DiskSync.Flush(file);
    }

    /// <summary>Shows the number of bytes copied in a progress line.</summary>
    private sealed class Progress(long all) : IDisposable
    {
        private readonly LiveLine _line = new();
        private long _done;

        public string Done => Text(_done);

        public void Add(int bytes)
        {
            _done += bytes;
            if (LiveLine.IsVisible) _line.Show(all > 0 ? $"{Text(_done)} of {Text(all)}" : Text(_done));
        }

        public void Dispose() => _line.Clear();

        private static string Text(long bytes) => bytes < 1_000_000_000
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:F1} MB")
            : string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e9:F1} GB");
    }
}
