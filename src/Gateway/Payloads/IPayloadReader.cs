using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Payloads;

/// <summary>The gateway's source of stored payloads. The host supplies one that reads the store without a grain call.</summary>
internal interface IPayloadReader
{
    /// <summary>Reads a page by the rules of <see cref="IBlockReaderGrain.Read"/>, but never waits for a block.</summary>
    /// <param name="isPooled">True to allow pooled memory, which is valid only until the page is disposed.</param>
    Task<ServedPage> ReadAsync(ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken);

    /// <summary>Returns the block with a hash, canonical or not, or null.</summary>
    Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken);
}
