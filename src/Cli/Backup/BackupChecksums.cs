using System.Security.Cryptography;
using System.Text;
using OpSync.Cli.Output;
using OpSync.Storage;

namespace OpSync.Cli.Backup;

/// <summary>The checksums of a backup's files, which are its last file: what a disk or a line has changed is noticed before
/// anybody relies on it. <c>sha256sum --check SHA256SUMS</c> reads them, too.</summary>
internal sealed class BackupChecksums
{
    private const string Separator = "  ";

    private readonly SortedDictionary<string, string> _sums = new(StringComparer.Ordinal);

    /// <summary>The file as <c>sha256sum</c> writes it.</summary>
    public byte[] Text => Encoding.UTF8.GetBytes(string.Concat(_sums.Select(static s => $"{Line(s)}\n")));

    /// <summary>Reads a file on its way into the copy or out of it.</summary>
    /// <param name="name">Its path below the copy.</param>
    /// <param name="copy">Passes what it is given on to its target.</param>
    /// <param name="count">Told how many bytes were read.</param>
    public async Task ReadAsync(string name, Stream content, Action<int> count, Func<Stream, Task> copy)
    {
        await using HashedStream hashed = new(content, count);
        await copy(hashed);
        _sums[name.Replace(Path.DirectorySeparatorChar, '/')] = hashed.Sum;
    }

    /// <summary>Compares what came with the list that came with it, which is no part of the data.</summary>
    /// <returns>False if it has no list, as backups of the first version that made some.</returns>
    /// <exception cref="IOException">A file is damaged or missing.</exception>
    public bool Check(string directory)
    {
        string list = Path.Combine(directory, DirectorySnapshot.SumsFile);
        if (!File.Exists(list)) return false;
        HashSet<string> received = [.. _sums.Select(Line)];
        if (File.ReadLines(list).FirstOrDefault(l => !received.Contains(l)) is { } other)
        {
            string name = Terminal.Clean(other.Split(Separator, 2)[^1]);
            throw new IOException($"This backup is damaged: '{name}' is not what was copied. Nothing was restored.");
        }

        File.Delete(list);
        return true;
    }

    private static string Line(KeyValuePair<string, string> file) => file.Value + Separator + file.Key;

    /// <summary>Takes the checksum of what is read through it.</summary>
    private sealed class HashedStream(Stream source, Action<int> count) : ReadStream(source)
    {
        private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

        public string Sum => Convert.ToHexStringLower(_hash.GetCurrentHash());

        public override bool CanSeek => Source.CanSeek;   // so that its length can be asked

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
