using OpSync.Storage.Schema;

namespace OpSync.Storage;

/// <summary>Writes a file so that a crash or power loss leaves either the previous content or all of the new content.</summary>
/// <remarks>
/// The content goes to a temporary file in the same directory. <see cref="Commit"/> syncs that file, renames it and syncs the
/// directory. Disposing without a commit discards it.
/// </remarks>
public sealed class AtomicFile : IDisposable
{
    /// <summary>Names the program, because <c>FILE.partial</c> may be another program's download.</summary>
    private const string TemporarySuffix = ".by-opsync" + StagingMarkers.Partial;

    private readonly string _path;
    private readonly bool _overwrite;
    private readonly FileStream _temporary;
    private bool _isRenamed;

    private AtomicFile(string path, string temporaryPath, bool overwrite, bool isPrivate, int bufferSize)
    {
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = bufferSize };
        if (isPrivate && !OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        _path = Path.GetFullPath(path);
        _overwrite = overwrite;
        _temporary = new FileStream(temporaryPath, options);
    }

    /// <summary>The stream that receives the content. The caller must leave it open.</summary>
    public Stream Stream => _temporary;

    /// <summary>Starts to create or replace a file. Only one writer may replace a given file at a time.</summary>
    /// <param name="isPrivate">True if only the owner may read the file.</param>
    /// <param name="bufferSize">Size of the write buffer in bytes; 0 for none.</param>
    public static AtomicFile BeginReplace(string path, bool isPrivate = false, int bufferSize = 0)
    {
        // The name is fixed so that leftovers of killed processes do not accumulate. A leftover may have other permissions.
        string temporaryPath = path + TemporarySuffix;
        File.Delete(temporaryPath);
        return new AtomicFile(path, temporaryPath, overwrite: true, isPrivate, bufferSize);
    }

    /// <summary>Creates or replaces a file. Only one writer may replace a given file at a time.</summary>
    public static void Replace(string path, ReadOnlySpan<byte> content)
    {
        using AtomicFile file = BeginReplace(path);
        file.Stream.Write(content);
        file.Commit();
    }

    /// <summary>Creates a file that only its owner may read.</summary>
    /// <exception cref="IOException">The file exists, or could not be written.</exception>
    public static void CreatePrivate(string path, ReadOnlySpan<byte> content)
    {
        // The name is unique so that a process cannot commit the content of another one that creates the same file.
        string temporaryPath = $"{path}.{Guid.NewGuid():n}{TemporarySuffix}";
        using AtomicFile file = new(path, temporaryPath, overwrite: false, isPrivate: true, bufferSize: 0);
        file.Stream.Write(content);
        file.Commit();
    }

    /// <summary>Returns once the file is durable under its final name.</summary>
    /// <exception cref="IOException">A step failed. The file has either its previous or its new content.</exception>
    public void Commit()
    {
        DiskSync.Flush(_temporary);
        _temporary.Dispose();
        File.Move(_temporary.Name, _path, _overwrite);
        _isRenamed = true;
        DirectorySync.FlushIfSupported(Path.GetDirectoryName(_path)!);
    }

    public void Dispose()
    {
        try
        {
            _temporary.Dispose();   // writes the buffer, which fails on a full disk
        }
        finally
        {
            if (!_isRenamed) File.Delete(_temporary.Name);
        }
    }
}
