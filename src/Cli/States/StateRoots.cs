using OpSync.Cli.Blocks;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Cli.States;

/// <summary>Looks up the state root of a block.</summary>
internal static class StateRoots
{
    /// <summary>
    /// Returns the state root of a stored block. The block hash commits to it, so it is as trusted as the hash.
    /// </summary>
    /// <exception cref="CommandFailedException">The block is not stored. The message explains how to fetch it.</exception>
    public static async Task<StateRoot> FindAsync(StoredBlocks store, BlockId block, CancellationToken cancellationToken)
    {
        if (await store.Blocks.GetAsync(block.Hash, cancellationToken) is not { } stored)
        {
            CanonicalEntry? other = await store.Blocks.GetCanonicalAsync(block.Number, cancellationToken);
            throw new CommandFailedException(other is { } there
                ? $"Height {block.Number} is stored as {there.Hash}, not as {block.Hash}."
                : $"Block {block} is not stored, and its state root is needed to verify the state. Fetch it first: "
                    + $"'opsync sync --first {block.Number} --last {block.Number} --anchor {block}'.");
        }

        if (stored.Number != block.Number)
            throw new CommandFailedException($"Block {block.Hash} has the height {stored.Number}, not {block.Number}.");
        return ReadRoot(store.Chain, stored) is { } root
            ? new StateRoot(block, root)
            : throw new CommandFailedException($"The stored block {block} is damaged. Run 'opsync blocks verify' for details.");
    }

    private static Hash32? ReadRoot(ChainSpec chain, StoredBlock block)
    {
        PayloadResponseReader reader = new(chain);
        return reader.Read(block.Wire.Span, block.Number, out BlockInfo facts) == PayloadFault.None && facts.Hash == block.Hash
            && ExecutionPayloadView.Read(reader.Ssz, facts.Version, out ExecutionPayloadView payload) == PayloadFault.None
            ? payload.StateRoot
            : null;
    }
}
