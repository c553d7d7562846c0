using System.Buffers;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Following;
using OpSync.Gateway.Rpc;

namespace OpSync.Gateway.Heads;

/// <summary>The published blocks that are no longer canonical.</summary>
/// <param name="Headers">Their headers for a <see cref="HeadFeed.Reorged"/> event; empty if they are not known.</param>
/// <param name="Kept">The highest published block that remains; null if they are not known.</param>
/// <param name="IsLost">True if they can no longer be determined.</param>
internal readonly record struct RemovedHeads(byte[] Headers, BlockId? Kept, bool IsLost = false)
{
    private static readonly RemovedHeads Lost = new([], null, IsLost: true);

    /// <summary>The store is ahead of the report, so a later report decides.</summary>
    private static readonly RemovedHeads Pending = new([], null);

    /// <summary>Returns the headers from the fork point up to a published block that is no longer canonical.</summary>
    public static async Task<RemovedHeads> FindAsync(
        ChainSpec chain, ChainFollower follower, BlockResolver blocks, BlockId published, HeadsReport heads)
    {
        if (heads.Stored is not { } head) return Pending;
        return await follower.Forks.FindAsync(published, head) switch
        {
            ForkPoint.Found found => await ReadAsync(chain, blocks, published, found.Ancestor),
            ForkPoint.Untraceable => Lost,
            ForkPoint.Unlinked unlinked when unlinked.Number + 1 < heads.From => Lost,

            // The blocks above the head were rejected, and none has replaced them yet.
            ForkPoint.None when head.Number < published.Number => await ReadAsync(chain, blocks, published, head),
            ForkPoint.None or ForkPoint.Unlinked =>
                await blocks.Payloads.GetByHashAsync(chain.ChainId, published.Hash) is null ? Lost : Pending,
        };
    }

    private static async Task<RemovedHeads> ReadAsync(ChainSpec chain, BlockResolver blocks, BlockId published, BlockId kept)
    {
        if (published.Number - kept.Number > ForkFinder.DepthMax) return Lost;
        byte[][] removed = new byte[published.Number - kept.Number][];
        Hash32 hash = published.Hash;
        for (int i = removed.Length - 1; i >= 0; i--)
        {
            if (await blocks.Payloads.GetByHashAsync(chain.ChainId, hash) is not { } stored) return Lost;
            removed[i] = await blocks.ReadHeaderAsync(chain, stored);
            hash = stored.ParentHash;
        }

        ArrayBufferWriter<byte> headers = new();
        for (int i = 0; i < removed.Length; i++)
        {
            headers.Write(i == 0 ? "["u8 : ","u8);
            headers.Write(removed[i]);
        }

        headers.Write("]"u8);
        return new RemovedHeads(headers.WrittenSpan.ToArray(), kept);
    }
}
