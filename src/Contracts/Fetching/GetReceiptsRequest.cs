using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;

namespace OpSync.Contracts.Fetching;

/// <summary>Asks an execution client for the receipts of blocks. The answer is a <see cref="ReceiptsResponse"/>.</summary>
/// <param name="Blocks">Whose, at most <see cref="BlocksMax"/>.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-question")]
public sealed record GetReceiptsRequest([property: Id(0)] ReceiptsBlockRef[] Blocks) : PeerRequest
{
    /// <summary>Blocks of one question.</summary>
    public const int BlocksMax = 128;

    /// <inheritdoc/>
    public override ulong Height => Blocks[0].Block.Number;

    /// <summary>Finds out whose receipts came: the root of each list tells it.</summary>
    /// <param name="lists">What a client gave, in the order of the blocks; those that it lacks are left out, or empty.</param>
    public ParsedResponse Check(IEnumerable<ReadOnlyMemory<byte>> lists)
    {
        ArgumentNullException.ThrowIfNull(lists);
        byte[]?[] found = new byte[]?[Blocks.Length];
        int next = 0;
        BulkFault fault = BulkFault.None;

        // Wrong receipts prove no lie. They may be of a kind that is not known here, have a field more (Celo's do), or lack one.
        foreach (ReadOnlyMemory<byte> list in lists)
        {
            if (ReceiptList.TryRead(list, out Receipt[]? receipts) && receipts.Length == 0) continue;
            int index = receipts is null ? -1 : Find(receipts, next);
            if (index < 0)
            {
                fault = BulkFault.BadBlock;
                break;
            }

            found[index] = list.ToArray();
            next = index + 1;
        }

        bool hasAny = Array.Exists(found, static f => f is not null);
        return new ParsedResponse(
            fault, hasAny || fault != BulkFault.None ? BulkCode.Success : BulkCode.NotFound,
            hasAny ? new ReceiptsResponse(found) : null);
    }

    private int Find(Receipt[] receipts, int from)
    {
        Hash32 root = ReceiptList.ComputeRoot(receipts, hasNonces: true);
        int index = Array.FindIndex(Blocks, from, b => b.Root == root);
        if (index >= 0 || !Array.Exists(receipts, static r => r.DepositVersion is not null)) return index;
        root = ReceiptList.ComputeRoot(receipts, hasNonces: false);
        return Array.FindIndex(Blocks, from, b => b.Root == root);
    }
}

/// <summary>A block whose receipts are wanted.</summary>
/// <param name="Root">Receipts root of its header, which proves them.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-place")]
public readonly record struct ReceiptsBlockRef([property: Id(0)] BlockId Block, [property: Id(1)] Hash32 Root);

/// <summary>Receipts that the headers of their blocks vouch for.</summary>
/// <param name="Lists">Those of each block, as <see cref="ReceiptList"/> reads them; null where there are none. Never changed,
/// never pooled.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-found")]
public sealed record ReceiptsResponse([property: Id(0)] byte[]?[] Lists);
