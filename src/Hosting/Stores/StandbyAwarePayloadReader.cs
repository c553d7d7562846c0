using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;

namespace OpSync.Hosting.Stores;

/// <summary>
/// Keeps a gateway from serving what a standby server has not replayed yet as missing, or a reorged branch as canonical. The
/// silos may still reach the primary. Only a result that a hash proves is taken from a standby.
/// </summary>
/// <param name="watchForStandby">Returns a function that tells whether a standby may have responded since.</param>
internal sealed class StandbyAwarePayloadReader(IPayloadReader database, IPayloadReader silos, Func<Func<bool>> watchForStandby)
    : IPayloadReader
{
    public async Task<ServedPage> ReadAsync(
        ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken)
    {
        Func<bool> hasUsedStandby = watchForStandby();
        ServedPage page = await database.ReadAsync(chainId, query, isPooled, cancellationToken);
        if (!hasUsedStandby() || (query.Descendant is not null && page.Blocks.Length > 0)) return page;
        page.Dispose();
        return await silos.ReadAsync(chainId, query, isPooled, cancellationToken);
    }

    public async Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken)
    {
        Func<bool> hasUsedStandby = watchForStandby();
        ServedBlock? block = await database.GetByHashAsync(chainId, hash, cancellationToken);
        return block is null && hasUsedStandby() ? await silos.GetByHashAsync(chainId, hash, cancellationToken) : block;
    }
}
