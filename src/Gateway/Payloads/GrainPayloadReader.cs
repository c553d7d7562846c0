using OpSync.Codec.Primitives;
using OpSync.Contracts.Serving;

namespace OpSync.Gateway.Payloads;

/// <summary>Reads payloads through the reader grain. This is the default for a host that has grains but no store.</summary>
internal sealed class GrainPayloadReader(IGrainFactory grains) : IPayloadReader
{
    public async Task<ServedPage> ReadAsync(
        ulong chainId, BlockPageQuery query, bool isPooled, CancellationToken cancellationToken)
    {
        BlockPage page = await grains.GetReader(chainId).Read(query).WaitAsync(cancellationToken);
        return new ServedPage(Array.ConvertAll(page.Blocks, ToServed));
    }

    public async Task<ServedBlock?> GetByHashAsync(ulong chainId, Hash32 hash, CancellationToken cancellationToken) =>
        await grains.GetReader(chainId).GetByHash(hash).WaitAsync(cancellationToken) is { } block ? ToServed(block) : null;

    private static ServedBlock ToServed(StoredPayload block) =>
        new(block.Block, block.ParentHash, block.Timestamp, block.Wire, block.Signature) { Header = block.Header };
}
