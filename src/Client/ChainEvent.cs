using System.Text.Json;

namespace OpSync.Client;

/// <summary>A <see cref="BlockEvent"/> or a <see cref="ReorgEvent"/>. It names the caller's new last block.</summary>
/// <param name="Number">The block's height.</param>
/// <param name="Hash">The block's hash: 0x and 64 lowercase hexadecimal digits.</param>
public closed record ChainEvent(ulong Number, string Hash) : StreamEvent;

/// <summary>The next block, which is the child of the previous event's block.</summary>
/// <param name="Number">The block's height.</param>
/// <param name="Hash">The block's hash.</param>
/// <param name="ParentHash">The hash of the block's parent.</param>
/// <param name="Json">The block in the requested format. It stays valid after the enumeration continues.</param>
public sealed record BlockEvent(ulong Number, string Hash, string ParentHash, JsonElement Json) : ChainEvent(Number, Hash)
{
    /// <summary>The array of transactions, as in <c>eth_getBlockByNumber</c>; null unless they were requested.</summary>
    public JsonElement? Transactions { get; init; }

    /// <summary>The array of receipts, as in <c>eth_getBlockReceipts</c>; null unless they were requested.</summary>
    public JsonElement? Receipts { get; init; }

    /// <summary>All of the block's logs that match the filter, in order; null unless they were requested.</summary>
    public IReadOnlyList<BlockLog>? Logs { get; init; }
}

/// <summary>A reorg: drop every block above this one. Blocks continue at the next height, even below the first one.</summary>
/// <param name="Number">The height of the last block to keep.</param>
/// <param name="Hash">The hash of that block.</param>
public sealed record ReorgEvent(ulong Number, string Hash) : ChainEvent(Number, Hash);
