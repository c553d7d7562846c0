using System.Globalization;

namespace OpSync.Storage;

/// <summary>The writer's exclusive lock on a data directory: an advisory lock that is released when the process exits.</summary>
/// <remarks>
/// On Unix, .NET uses <c>flock</c> for <see cref="FileShare.None"/>, which also excludes other processes. The process ID is in a
/// separate file, because a locked file cannot be read on Windows.
/// </remarks>
internal sealed class DirectoryLock : IDisposable
{
    /// <summary>Present in every directory that was ever opened for writing, but never in a backup.</summary>
    internal const string LockFile = "opsync.lock";

    internal const string HolderFile = "opsync.pid";

    private readonly FileStream _file;

    private DirectoryLock(FileStream file) => _file = file;

    /// <summary>Acquires the lock.</summary>
    /// <param name="create">If false, returns null for a directory without a lock file and leaves it untouched.</param>
    /// <exception cref="DataDirectoryException">Another writer holds the lock.</exception>
    public static DirectoryLock? Take(string directory, bool create)
    {
        string path = Path.Combine(directory, LockFile);
        if (!create && !File.Exists(path)) return null;
        try
        {
            return new DirectoryLock(new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1));
        }
        catch (IOException e) when (IsHeld(e))
        {
            throw new DataDirectoryException(DataDirectoryReason.InUse,
                $"Data directory {directory} is in use by another writer{Holder(directory)}. "
                + $"Stop it, or choose another directory; "
                + "read-only commands can run at the same time.", e);
        }
    }

    /// <summary>Records this process as the lock holder. Skipped on a full disk, so that a prune can still start.</summary>
    public void WriteHolder(string directory)
    {
        try
        {
            string id = Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
            File.WriteAllText(Path.Combine(directory, HolderFile), id + "\n");
        }
        catch (IOException e) when (DiskFull.Is(e, directory))
        {
        }
    }

    public void Dispose() => _file.Dispose();

    /// <summary>
    /// True for the OS error that means "already locked": a sharing violation, or EWOULDBLOCK from <c>flock</c>.
    /// </summary>
    private static bool IsHeld(IOException e)
    {
        const int sharingViolation = unchecked((int)0x8007_0020);
        const int linuxWouldBlock = 11;
        const int bsdWouldBlock = 35;
        if (OperatingSystem.IsWindows()) return e.HResult == sharingViolation;
        return e.HResult == (OperatingSystem.IsLinux() ? linuxWouldBlock : bsdWouldBlock);
    }

    private static string Holder(string directory)
    {
        const int lengthMax = 20;   // the file is only a hint; ignore unexpected content
        try
        {
            string text = File.ReadAllText(Path.Combine(directory, HolderFile)).Trim();
            return text.Length is > 0 and <= lengthMax && text.All(char.IsAsciiDigit) ? $" (process {text})" : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
