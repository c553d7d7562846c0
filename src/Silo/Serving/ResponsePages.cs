using OpSync.Codec.Bulk;
using OpSync.Sync.Fetching;

namespace OpSync.Silo.Serving;

/// <summary>
/// Reads the response to one request of an OpSync peer from the store, page by page. <see cref="BulkServer"/> handles everything
/// else.
/// </summary>
/// <param name="bytesMax">Maximum response size. At least one item is always sent.</param>
internal abstract class ResponsePages(long bytesMax)
{
    /// <summary>Bytes that may still be sent.</summary>
    public long BytesLeft { get; protected set; } = bytesMax;

    /// <summary>Token cost of the next page; 0 at the end of the response.</summary>
    public abstract int TokensWanted { get; }

    /// <summary>False if the response ends when the tokens run out, instead of waiting for more.</summary>
    public virtual bool Waits => true;

    /// <summary>The end code to send when no more pages remain.</summary>
    public virtual BulkEnd LastEnd => BulkEnd.Complete;

    /// <summary>Length of the zero terminator that follows the last item.</summary>
    public virtual int EndMark => 4;

    /// <summary>Expected memory size of the next page. Its first item may exceed this.</summary>
    public abstract long SizeExpected { get; }

    /// <summary>Reads the next page.</summary>
    /// <param name="tokens">Tokens acquired for it, 1 or more.</param>
    /// <param name="buffers">Buffers for the data, valid until the page is sent.</param>
    /// <exception cref="IOException">The store failed.</exception>
    public abstract ValueTask<ResponsePage> ReadAsync(int tokens, BlockBufferScope buffers, CancellationToken cancellationToken);
}

/// <summary>One page of a response.</summary>
/// <param name="Parts">The bytes to send; empty if there are no more items.</param>
/// <param name="Size">Memory size in bytes.</param>
/// <param name="Tokens">Tokens used.</param>
/// <param name="Blocks">Number of blocks in the page.</param>
/// <param name="End">Why the response ends; null if more may follow.</param>
internal readonly record struct ResponsePage(
    IReadOnlyList<ReadOnlyMemory<byte>> Parts, long Size, int Tokens, int Blocks, BulkEnd? End)
{
    /// <summary>Returns an empty page that ends the response.</summary>
    public static ResponsePage Nothing(BulkEnd end) => new([], 0, 0, 0, end);
}
