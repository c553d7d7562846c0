using System.Buffers;
using System.Buffers.Binary;
using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Silo.Storing;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>Trie nodes and code, requested by hash. Each page costs one token.</summary>
internal sealed class StatePages(StateTries tries, StateItemsRequest request, BulkOptions limits)
    : ResponsePages(Math.Min(request.BytesMax, limits.BytesMax))
{
    /// <summary>A code item counts as this many nodes, because it can be that much larger.</summary>
    private const int CodeWeight = 32;

    /// <summary>Maximum bytes per node, or per equivalent share of a code item.</summary>
    private const int NodeBytesMax = StateItemsReply.ItemSizeMax / CodeWeight;

    private int _sent;

    public override int TokensWanted => Math.Min(1, request.Items.Count - _sent);

    public override bool Waits => false;

    public override long SizeExpected => (long)limits.NodesPerBlock * NodeBytesMax;

    public override async ValueTask<ResponsePage> ReadAsync(
        int tokens, BlockBufferScope buffers, CancellationToken cancellationToken)
    {
        List<Hash32> keys = [];
        int weight = 0;
        foreach (StateItemKey item in request.Items.Skip(_sent))
        {
            weight += item.IsCode ? CodeWeight : 1;
            if (weight > limits.NodesPerBlock) break;
            keys.Add(item.StoreKey);
        }

        ITrieStore? store = await tries.FindAsync(create: false, cancellationToken).ConfigureAwait(false);
        if (store is null) return ResponsePage.Nothing(BulkEnd.NotFound);
        IReadOnlyList<byte[]?> found = await store.GetAsync(keys, cancellationToken).ConfigureAwait(false);
        ArrayBufferWriter<byte> page = new();
        BulkEnd? end = null;
        foreach (byte[]? item in found)
        {
            int length = item?.Length ?? 0;
            if (_sent > 0 && length > BytesLeft) end = BulkEnd.Capped;
            if (end is not null) break;
            BytesLeft -= length;
            _sent++;
            uint lengthField = item is null ? StateItemsReply.MissingItem : (uint)length;
            BinaryPrimitives.WriteUInt32LittleEndian(page.GetSpan(StateItemsReply.LengthSize), lengthField);
            page.Advance(StateItemsReply.LengthSize);
            page.Write(item);
        }

        return new ResponsePage(page.WrittenCount == 0 ? [] : [page.WrittenMemory], 0, 1, 0, end);
    }
}
