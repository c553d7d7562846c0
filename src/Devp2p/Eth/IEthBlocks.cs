using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>The blocks that are served to execution clients. Called by many connections at once.</summary>
/// <remarks>Answers have to be quick: 1,000 headers within 100 ms. Clients give up after 2 s, and ask for that many at a
/// time.</remarks>
public interface IEthBlocks
{
    /// <summary>What is held now. Read at least every second, so it may not have to ask anybody. Without blocks it is genesis
    /// alone.</summary>
    ServedBlockRange Served { get; }

    /// <summary>Adds the headers of a query to an answer, in its order, up to the first one that is not held.</summary>
    /// <remarks>All of them belong to one chain, even if it is reorganised meanwhile. A start that is named by its hash may lie
    /// on another branch: then the answer follows that one down, and is empty upwards if its children are not known.</remarks>
    /// <param name="query">What is asked for; the answer is not full before it has all.</param>
    ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder response, CancellationToken cancellationToken);

    /// <summary>Adds the bodies of blocks to an answer, in the order of the hashes, until it is full or one is not
    /// held.</summary>
    /// <param name="response">Gets the bodies as RLP: see <see cref="BodyRlp"/>.</param>
    ValueTask ReadBodiesAsync(ReadOnlyMemory<Hash32> hashes, EthResponseBuilder response, CancellationToken cancellationToken);

    /// <summary>The height of a block whose header is held; null for an unknown hash.</summary>
    ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken);
}
