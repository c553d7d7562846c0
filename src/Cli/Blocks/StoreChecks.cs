using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Cli.Blocks;

/// <summary>Verifies stored blocks as if they came from an untrusted peer.</summary>
internal static class StoreChecks
{
    private const int PageBlocks = 256;
    private const long PageBytes = 16 << 20;

    /// <summary>
    /// Recomputes every hash and checks every link within each contiguous run, and checks the anchor if one is given.
    /// </summary>
    /// <returns>The number of blocks verified, and a description of the first problem, or null.</returns>
    public static async Task<(long Verified, string? Problem)> VerifyAsync(
        IBlockStore store, ChainSpec chain, BlockId? anchor, CancellationToken cancellationToken)
    {
        PayloadResponseReader reader = new(chain);
        long verified = 0;
        if (anchor is { } trusted && (await store.GetCanonicalAsync(trusted.Number, cancellationToken))?.Hash is var stored
            && stored != trusted.Hash)
        {
            return (0, stored is null
                ? $"height {trusted.Number} of the anchor is not stored"
                : $"height {trusted.Number} is stored as {stored}, the anchor is {trusted.Hash}");
        }

        foreach (BlockRun run in await store.GetRunsAsync(
            new BlockRange(0, long.MaxValue), TrustRank.Caller, cancellationToken))
        {
            Hash32 parent = run.FirstParentHash;
            for (ulong next = run.Range.First; next <= run.Range.Last;)
            {
                IReadOnlyList<StoredBlock> page = await store.ReadAsync(
                    new BlockRange(next, run.Range.Last), TrustRank.Caller, PageBlocks, PageBytes, cancellationToken);
                if (page.Count == 0) return (verified, $"height {next} is listed but cannot be read");
                foreach (StoredBlock block in page)
                {
                    PayloadFault fault = reader.Read(block.Wire.Span, block.Number, out BlockInfo facts);
                    if (fault != PayloadFault.None) return (verified, $"height {block.Number} failed to decode: {fault}");
                    if (facts.Hash != block.Hash)
                        return (verified, $"height {block.Number} is listed as {block.Hash} but hashes to {facts.Hash}");
                    if (facts.ParentHash != parent)
                    {
                        return (
                            verified,
                            $"height {block.Number} has parent hash {facts.ParentHash}, but the previous block is {parent}");
                    }

                    parent = facts.Hash;
                    verified++;
                }

                next += (ulong)page.Count;
            }

            if (parent != run.LastHash) return (verified, $"height {run.Range.Last} should be {run.LastHash}, but is {parent}");
        }

        return (verified, null);
    }
}
