using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming;

/// <summary>Takes the transactions root from a block's stored header, which saves hashing all of its transactions.</summary>
internal static class StoredHeaders
{
    /// <summary>Fields before the transactions root: parent, ommers, fee recipient and state root.</summary>
    private const int FieldsBefore = 4;

    /// <returns>Null without a header.</returns>
    public static Hash32? FindTransactionsRoot(ReadOnlySpan<byte> header)
    {
        RlpReader reader = new(header);
        if (!reader.TryReadList(out RlpReader fields)) return null;
        for (int i = 0; i < FieldsBefore; i++)
        {
            if (!fields.TryReadString(out _)) return null;
        }

        return fields.TryReadString(out ReadOnlySpan<byte> root) && root.Length == Hash32.Size ? new Hash32(root) : null;
    }

    /// <summary>Extends the read of a single block, so that a large one comes with its stored header.</summary>
    public static Func<Task<ServedBlock?>> AddTo(Func<Task<ServedBlock?>> read, IBlockReaderGrain reader) => async () =>
    {
        ServedBlock? block = await read();
        if (block is null || block.Wire.Length < BlockPageQuery.HeaderQueryBytesMin) return block;
        CanonicalHeaderList stored = await reader.GetHeaders(new BlockRange(block.Block.Number, block.Block.Number));
        return stored.Headers is [var header] && header.Block == block.Block ? block with { Header = header.Rlp } : block;
    };
}
