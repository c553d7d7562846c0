using System.Runtime.CompilerServices;
using OpSync.Codec.OpStack;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary>Reads a range of stored blocks page by page, detecting reorgs between pages.</summary>
internal static class LinkedBlocks
{
    private const int PageBlocks = 256;
    private const long PageBytes = 16 << 20;

    /// <exception cref="CommandFailedException">A height is not stored, or blocks already read were reorged out.</exception>
    public static async IAsyncEnumerable<StoredBlock> ReadAsync(
        ChainSpec chain, IBlockStore store, BlockRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        StoredBlock? below = null;
        for (ulong next = range.First; next <= range.Last;)
        {
            IReadOnlyList<StoredBlock> page = await store.ReadAsync(
                new BlockRange(next, range.Last), TrustRank.Signed, PageBlocks, PageBytes, cancellationToken);
            if (page.Count == 0)
            {
                throw new CommandFailedException(next == chain.Genesis.Number
                    ? $"The genesis block is not stored yet. Fetch it through a running service: "
                        + $"'opsync sync --first {next} --last {next} --anchor {chain.Genesis} --gateway URL'."
                    : $"Height {next} is not stored. 'opsync blocks runs' lists the stored blocks.");
            }

            if (below is not null && page[0].ParentHash != below.Hash)
            {
                throw new CommandFailedException(
                    $"Block {below.Id} was reorged out while the range was being read. "
                    + "Run the command again, or end the range at a safe block.");
            }

            foreach (StoredBlock block in page) yield return block;
            below = page[^1];
            next += (ulong)page.Count;
        }
    }
}
