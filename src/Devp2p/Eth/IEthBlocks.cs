using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>Provides the blocks served to execution clients. Called concurrently.</summary>
/// <remarks>Must return 1,000 headers within 100 ms. Clients request that many at a time and time out after 2 s.</remarks>
public interface IEthBlocks
{
    /// <summary>
    /// The served range; only genesis if there are no blocks. It is read often, so it must not wait for remote calls. It may be
    /// as old as the previous read.
    /// </summary>
    ServedBlockRange Served { get; }

    /// <summary>Completes once <see cref="Served"/> is current, or could not be updated.</summary>
    Task RefreshAsync() => Task.CompletedTask;

    /// <summary>Adds the requested headers to a response in order, stopping at the first missing one.</summary>
    /// <remarks>
    /// All headers are from one branch, even during a reorg. A start hash may be on a non-canonical branch: a descending query
    /// then follows that branch, and an ascending one is empty if its children are unknown.
    /// </remarks>
    /// <param name="query">The query. The response has capacity for all of its headers.</param>
    ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder response, CancellationToken cancellationToken);

    /// <summary>Adds block bodies to a response in request order, until it is full or a body is missing.</summary>
    /// <param name="response">Receives the bodies as RLP; see <see cref="BodyRlp"/>.</param>
    ValueTask ReadBodiesAsync(ReadOnlyMemory<Hash32> hashes, EthResponseBuilder response, CancellationToken cancellationToken);

    /// <summary>The height of a block whose header is held; null for an unknown hash.</summary>
    ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken);
}
