using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Sync.Storing;

namespace OpSync.SiloKit;

/// <summary>Creates blocks whose headers have a given state root.</summary>
internal static class StateBlocks
{
    /// <summary>Creates a block of the main test chain with a different state root, and therefore a different hash.</summary>
    public static StoredBlock Make(ulong number, Hash32 root)
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
        SampleBlock sample = chain.Blocks(number).Last();
        PayloadVersion version = sample.Facts.Version;
        ExecutionPayloadView.Read(sample.Ssz, version, out ExecutionPayloadView view);
        ExecutionPayload payload = ExecutionPayload.From(view);
        payload.StateRoot = root;
        ExecutionPayloadView.Read(payload.ToSsz(version), version, out view);
        payload.BlockHash = view.ComputeBlockHash();
        return new StoredBlock(
            number, payload.BlockHash, sample.Facts.ParentHash, sample.Facts.Timestamp,
            PayloadResponse.Encode(payload.ToSsz(version), version));
    }

    /// <summary>Stores such a block.</summary>
    public static async Task<BlockId> AddAsync(IBlockStore store, ulong number, Hash32 root)
    {
        StoredBlock block = Make(number, root);
        await store.AppendAsync([new AppendItem(block, TrustRank.Configured)], CancellationToken.None);
        return block.Id;
    }
}
