using System.Security.Cryptography;
using System.Text;
using OpSync.Cli.Output;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <summary>
/// Checksums of a backup's files, written as its last file, to detect corruption on disk or in transit. Compatible with
/// <c>sha256sum --check SHA256SUMS</c>.
/// </summary>
internal sealed class BackupChecksums
{
    private const string Separator = "  ";

    private readonly SortedDictionary<string, string> _sums = new(StringComparer.Ordinal);

    /// <summary>The checksum file in <c>sha256sum</c> format.</summary>
    public byte[] Text => Encoding.UTF8.GetBytes(string.Concat(_sums.Select(static s => $"{Line(s)}\n")));

    /// <summary>Hashes a file while it is copied to or from the backup.</summary>
    /// <param name="name">The file's path relative to the backup.</param>
    /// <param name="copy">Copies the given stream to its destination.</param>
    /// <param name="count">Receives the number of bytes read.</param>
    public async Task ReadAsync(string name, Stream content, Action<int> count, Func<Stream, Task> copy)
    {
        await using HashedStream hashed = new(content, count);
        await copy(hashed);
        _sums[name.Replace(Path.DirectorySeparatorChar, '/')] = hashed.Sum;
    }

    /// <summary>Verifies the restored files against the checksum file, then deletes that file.</summary>
    /// <returns>False if there is no checksum file, as in backups from the first version that supported them.</returns>
    /// <exception cref="CommandFailedException">A file is corrupt or missing.</exception>
    public bool Check(string directory)
    {
        string list = Path.Combine(directory, DirectorySnapshot.SumsFile);
        if (!File.Exists(list)) return false;
        HashSet<string> received = [.. _sums.Select(Line)];
        if (File.ReadLines(list).FirstOrDefault(l => !received.Contains(l)) is { } other)
        {
            string name = Terminal.Clean(other.Split(Separator, 2)[^1]);
            throw new CommandFailedException(
                $"This backup is damaged: '{name}' is missing or fails its checksum. Nothing was restored.");
        }

        File.Delete(list);
        return true;
    }

    private static string Line(KeyValuePair<string, string> file) => file.Value + Separator + file.Key;

    /// <summary>Hashes the bytes read through it.</summary>
    private sealed class HashedStream(Stream source, Action<int> count) : ReadStream(source)
    {
        private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

        public string Sum => Convert.ToHexStringLower(_hash.GetCurrentHash());

        public override bool CanSeek => Source.CanSeek;   // so that callers can read its length

        protected override void OnRead(ReadOnlySpan<byte> bytes)
        {
            _hash.AppendData(bytes);
            count(bytes.Length);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing) _hash.Dispose();
            base.Dispose(disposing);
        }
    }
}
