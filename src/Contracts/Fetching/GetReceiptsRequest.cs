using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Requests the receipts of blocks from an execution client. The response is a <see cref="ReceiptsResponse"/>, or for the first
/// block a <see cref="ReceiptsDenial"/> or <see cref="OversizedReceipts"/>.
/// </summary>
/// <param name="Blocks">The blocks, at most <see cref="BlocksMax"/>.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-question")]
public sealed record GetReceiptsRequest([property: Id(0)] ReceiptsBlockRef[] Blocks) : PeerRequest
{
    /// <summary>Maximum number of blocks per request.</summary>
    public const int BlocksMax = 128;

    /// <summary>Maximum size of one block's receipts as JSON. 60 million gas buy about 50 MB.</summary>
    public const int JsonBytesMax = 64 << 20;

    /// <summary>Maximum size of one block's receipts as a <see cref="ReceiptList"/>. 60 million gas buy about 7.5 MB.</summary>
    public const int ListBytesMax = 16 << 20;

    /// <summary>True for new blocks. The request then has the priority <see cref="RangePriority.Tip"/>.</summary>
    [Id(1)]
    public bool IsUrgent { get; init; }

    /// <summary>
    /// True to determine the data source's head first, so that "not found" can become a <see cref="ReceiptsDenial"/>. Only for a
    /// request of one block.
    /// </summary>
    [Id(2)]
    public bool ChecksHead { get; init; }

    /// <summary>Maximum size of the lists, unless the first block's is larger; 0 for <see cref="ListBytesMax"/>.</summary>
    [Id(3)]
    public int BytesMax { get; init; }

    /// <summary>The memory to reserve before the request is sent. The data source's grain sets it.</summary>
    [Id(4)]
    public int BytesExpected { get; init; }

    /// <inheritdoc/>
    public override int EffectivePriority => IsUrgent ? RangePriority.Tip : Priority;

    /// <inheritdoc/>
    public override ulong Height => Blocks[0].Block.Number;

    /// <summary>True if several blocks have the same receipts root, so that a list cannot be matched by its root.</summary>
    /// <remarks>Before Canyon the root omits deposit nonces, so blocks without user transactions often share it.</remarks>
    public bool HasSharedRoots() => Blocks.DistinctBy(static b => b.Root).Count() < Blocks.Length;

    /// <summary>Verifies each received receipt list against its block's receipts root.</summary>
    /// <param name="lists">
    /// One list per block, empty if it is missing. If a devp2p peer omits lists, the rest are matched by root, unless
    /// <see cref="HasSharedRoots"/>.
    /// </param>
    public ParsedResponse Check(IEnumerable<ReadOnlyMemory<byte>> lists)
    {
        ReadOnlyMemory<byte>[] received = [.. lists];
        bool isAligned = received.Length == Blocks.Length;
        if (!isAligned && HasSharedRoots()) received = [];
        byte[]?[] found = new byte[]?[Blocks.Length];
        string? problem = null;

        // Mismatching receipts do not prove misbehavior. They may have an unknown type, an extra field (as on Celo) or a missing
        // one.
        for (int i = 0, next = 0; i < received.Length; i++)
        {
            if (ReceiptList.TryRead(received[i], out Receipt[]? receipts) && receipts.Length == 0) continue;
            if (isAligned) next = i;
            int candidates = isAligned ? 1 : Blocks.Length - next;
            int index = receipts is null ? -1 : Find(receipts, next, candidates);
            if (index < 0)
            {
                problem = DescribeMismatch(receipts);
                break;
            }

            found[index] = ReceiptList.Write(receipts!);
            next = index + 1;
        }

        bool hasAny = Array.Exists(found, static f => f is not null);
        return new ParsedResponse(
            problem is null ? BulkFault.None : BulkFault.BadBlock,
            hasAny || problem is not null ? BulkCode.Success : BulkCode.NotFound,
            hasAny ? new ReceiptsResponse(found) : null, Problem: problem);
    }

    /// <summary>Turns "not found" into a denial if the data source had reached the block's height.</summary>
    /// <param name="head">Its head before the request. A syncing client may pass the height right after it responded.</param>
    public PeerResponse WithDenial(PeerResponse response, ulong head)
    {
        if (!ChecksHead || response.Outcome != FetchOutcome.NotFound) return response;
        return head >= Height
            ? response with { Value = new ReceiptsDenial() }
            : response with { Problem = $"its head is block {head}" };
    }

    private int Find(Receipt[] receipts, int from, int count) => ReceiptList.ComputeRoots(receipts)
        .Select(root => Array.FindIndex(Blocks, from, count, b => b.Root == root)).FirstOrDefault(static i => i >= 0, -1);

    /// <param name="receipts">Null if they cannot be decoded.</param>
    private static string DescribeMismatch(Receipt[]? receipts)
    {
        if (receipts is null) return "the receipts have an unknown encoding, so OpSync cannot verify them";
        int unknown = Array.FindIndex(receipts, static r => !r.HasKnownType);
        return unknown < 0
            ? "the receipts contradict the receipts root in the block's header"
            : $"OpSync cannot verify receipts of the unknown transaction type 0x{receipts[unknown].Type:x}: upgrade OpSync";
    }
}

/// <summary>A block whose receipts are requested.</summary>
/// <param name="Root">Receipts root in the block header, used to verify the receipts.</param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-place")]
public readonly record struct ReceiptsBlockRef([property: Id(0)] BlockId Block, [property: Id(1)] Hash32 Root);

/// <summary>Receipts that have been verified against their block headers.</summary>
/// <param name="Lists">
/// One list per block, in the format of <see cref="ReceiptList"/>; null if missing. Never modified, never pooled.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.receipts-found")]
public sealed record ReceiptsResponse([property: Id(0)] byte[]?[] Lists);

/// <summary>The data source has passed the block's height and does not serve its receipts, so a retry would not help.</summary>
[GenerateSerializer, Immutable, Alias("opsync.receipts-denial")]
public sealed record ReceiptsDenial;

/// <summary>The response for the block alone exceeds a size limit of <see cref="GetReceiptsRequest"/>.</summary>
[GenerateSerializer, Immutable, Alias("opsync.oversized-receipts")]
public sealed record OversizedReceipts;
