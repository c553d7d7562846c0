using OpSync.Codec.Bulk;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>The answer to one question that another OpSync asks of us, read from the store page by page. <see cref="BulkServer"/>
/// does all the rest.</summary>
/// <param name="bytesMax">Bytes that may still be sent. At least one item is sent all the same.</param>
internal abstract class ResponsePages(long bytesMax)
{
    /// <summary>Bytes that may still be sent.</summary>
    public long BytesLeft { get; protected set; } = bytesMax;

    /// <summary>Tokens that the next page is worth; 0 at the end of the answer.</summary>
    public abstract int TokensWanted { get; }

    /// <summary>False if the answer ends where the tokens end, and does not wait for one.</summary>
    public virtual bool Waits => true;

    /// <summary>Why the answer ends when nothing more is wanted.</summary>
    public virtual BulkEnd LastEnd => BulkEnd.Complete;

    /// <summary>Zero bytes that stand in place of a further item.</summary>
    public virtual int EndMark => 4;

    /// <summary>Bytes that the next page takes in memory, unless its first item has more.</summary>
    public abstract long SizeExpected { get; }

    /// <summary>Reads the next page.</summary>
    /// <param name="tokens">Tokens that were taken for it, 1 or more.</param>
    /// <param name="buffers">Room for what is read. It lasts until the page is sent.</param>
    /// <exception cref="IOException">The store failed.</exception>
    public abstract ValueTask<ResponsePage> ReadAsync(int tokens, BlockBufferScope buffers, CancellationToken cancellationToken);
}

/// <summary>Some items of an answer.</summary>
/// <param name="Parts">Their bytes as they are sent; none if nothing follows.</param>
/// <param name="Size">Bytes that they take in memory.</param>
/// <param name="Tokens">Tokens that were used.</param>
/// <param name="Blocks">How many blocks are among them.</param>
/// <param name="End">Why nothing can follow; null if more may.</param>
internal readonly record struct ResponsePage(
    IReadOnlyList<ReadOnlyMemory<byte>> Parts, long Size, int Tokens, int Blocks, BulkEnd? End)
{
    /// <summary>Nothing more can be sent.</summary>
    public static ResponsePage Nothing(BulkEnd end) => new([], 0, 0, 0, end);
}
