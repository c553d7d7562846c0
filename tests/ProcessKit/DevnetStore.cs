using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Model;
using OpSync.Storage;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.ProcessKit;

/// <summary>Creates stores that contain the block of <see cref="DevnetDump"/>.</summary>
internal static class DevnetStore
{
    /// <summary>Creates a data directory that contains the block.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="stateRoot">Replacement for the block's state root.</param>
    public static async Task<BlockId> MakeAsync(string directory, Hash32? stateRoot = null)
    {
        RollupFile rollup = RollupFile.Read(DevnetBlocks.Rollup);
        await using DataDirectory store = ChainDirectory.OpenWriter(directory, rollup.Chain, rollup.Json);
        return await FillAsync(store.Blocks, rollup.Chain, stateRoot);
    }

    /// <summary>Stores the block.</summary>
    public static async Task<BlockId> FillAsync(IBlockStore blocks, ChainSpec chain, Hash32? stateRoot = null)
    {
        PayloadResponseReader reader = new(chain);
        byte[] wire = DevnetDump.Payload;
        Assert.Equal(PayloadFault.None, reader.Read(wire, DevnetBlocks.Last, out BlockInfo facts));
        if (stateRoot is { } root)
        {
            wire = WithRoot(reader.Ssz, facts.Version, root);
            Assert.Equal(PayloadFault.None, reader.Read(wire, DevnetBlocks.Last, out facts));
        }

        StoredBlock block = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, wire);
        await blocks.AppendAsync([new AppendItem(block, TrustRank.Configured)], TestContext.Current.CancellationToken);
        return block.Id;
    }

    private static byte[] WithRoot(ReadOnlySpan<byte> ssz, PayloadVersion version, Hash32 root)
    {
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView view));
        ExecutionPayload payload = ExecutionPayload.From(view);
        payload.StateRoot = root;
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(payload.ToSsz(version), version, out view));
        payload.BlockHash = view.ComputeBlockHash();
        return PayloadResponse.Encode(payload.ToSsz(version), version);
    }
}
