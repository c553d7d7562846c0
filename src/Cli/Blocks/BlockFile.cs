using System.IO.Compression;
using OpSync.Codec.OpStack;
using OpSync.Hosting;

namespace OpSync.Cli.Blocks;

/// <summary>
/// A block file or pipe, plain or gzip, written by <c>opsync export</c>, a block stream or an execution client.
/// </summary>
internal sealed class BlockFile : IDisposable
{
    public const string Stdin = "-";

    private const int BufferSize = 1 << 20;

    private readonly string _name;
    private readonly Stream _bytes;
    private readonly ChainSpec _chain;
    private readonly PayloadResponseReader _payloads;
    private GZipStream? _unpacked;

    private BlockFile(string name, Stream bytes, ChainSpec chain)
    {
        _name = name;
        _bytes = bytes;
        _chain = chain;
        _payloads = new PayloadResponseReader(chain);
    }

    /// <summary>Opens a block file of this chain.</summary>
    /// <param name="path">A file, a pipe or <see cref="Stdin"/>.</param>
    /// <param name="scratch">
    /// Directory in which a pipe's content is buffered until disposal, so that it can be read repeatedly.
    /// </param>
    public static async Task<BlockFile> OpenAsync(
        string path, ChainSpec chain, string scratch, CancellationToken cancellationToken)
    {
        (string name, Stream source) = Open(path, "The input on stdin");
        if (source.CanSeek) return new BlockFile(name, source, chain);

        await using (source)
        {
            Directory.CreateDirectory(scratch);
            FileStream kept = new(
                Path.Combine(scratch, "import.partial"), FileMode.Create, FileAccess.ReadWrite, FileShare.None, BufferSize,
                FileOptions.DeleteOnClose);
            try
            {
                await source.CopyToAsync(kept, cancellationToken);
                return new BlockFile(name, kept, chain);
            }
            catch
            {
                await kept.DisposeAsync();
                throw;
            }
        }
    }

    /// <summary>Opens a file, a pipe or <see cref="Stdin"/>.</summary>
    /// <param name="stdin">Name for stdin in error messages.</param>
    public static (string Name, Stream Content) Open(string path, string stdin)
    {
        if (path == Stdin) return (stdin, Console.OpenStandardInput());
        if (Directory.Exists(path)) throw new UsageException($"'{path}' is a directory, not a file.");
        if (!File.Exists(path)) throw new UsageException($"File '{path}' not found.");
        return ($"'{path}'", new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, BufferSize));
    }

    /// <summary>Returns a reader positioned at the first block, invalidating any previous reader.</summary>
    public BlockReader Read()
    {
        // The first byte identifies the format.
        const int GZip = 0x1f;
        bool isPacked = Begin(isPacked: false).ReadByte() == GZip;
        return ClientBlockReader.CanRead(Begin(isPacked))
            ? new ClientBlockReader(Begin(isPacked), _chain, _payloads)
            : ArchiveReader.Open(Begin(isPacked), _name, _chain, _payloads);
    }

    public void Dispose()
    {
        _unpacked?.Dispose();
        _bytes.Dispose();
    }

    private Stream Begin(bool isPacked)
    {
        _unpacked?.Dispose();
        _unpacked = null;
        _bytes.Position = 0;
        return isPacked ? _unpacked = new GZipStream(_bytes, CompressionMode.Decompress, leaveOpen: true) : _bytes;
    }
}
