using OpSync.Codec.Bulk;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Contracts.Fetching;

/// <summary>Requests trie nodes and code of a state by hash. The response is a <see cref="StateItemsResponse"/>.</summary>
/// <param name="Items">Requested items, without duplicates, at most 1,024.</param>
[GenerateSerializer, Immutable, Alias("opsync.state-question")]
public sealed record GetStateItemsRequest([property: Id(0)] StateItemKey[] Items) : PeerRequest
{
    /// <summary>Maximum response size in bytes, unless a single item is larger.</summary>
    private const int BytesMax = 4 << 20;

    /// <inheritdoc/>
    public override int SizeMax => StateItemsReply.SizeMax(Request);

    private StateItemsRequest Request => new(Items, BytesMax);

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) => [BulkProtocols.State(chainId)];

    /// <inheritdoc/>
    public override byte[] Write() => Request.Write();

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        BulkFault fault = StateItemsReply.Read(response, Items.Length, out StateItemsReply? reply);
        return reply is null
            ? new ParsedResponse(fault)
            : Check(reply.Items) with { Code = reply.Code, RetryAfter = reply.RetryAfter };
    }

    /// <summary>Verifies the received items against the requested hashes.</summary>
    /// <param name="items">
    /// The response for each item, starting at the first: its bytes, or null if the data source does not have it.
    /// </param>
    public ParsedResponse Check(IReadOnlyList<byte[]?> items)
    {
        ArgumentNullException.ThrowIfNull(items);
        HashSet<Hash32> pending = [.. Items.Select(static i => i.Hash)];
        List<Hash32> hashes = [];
        List<byte[]> values = [];
        BulkFault fault = BulkFault.None;
        foreach (byte[] bytes in items.OfType<byte[]>())
        {
            // Stop hashing at the first fault.
            Hash32 hash = Keccak256.Hash(bytes);
            if (!pending.Remove(hash)) fault = BulkFault.NotAsked;
            if (fault != BulkFault.None) break;
            hashes.Add(hash);
            values.Add(bytes);
        }

        return new ParsedResponse(fault, Value: new StateItemsResponse([.. hashes], [.. values], items.Count));
    }
}

/// <summary>Trie nodes and code of a state.</summary>
/// <param name="Hashes">Hashes of the received items, computed by the receiving silo.</param>
/// <param name="Values">The bytes of each item. Never modified, never pooled.</param>
/// <param name="Covered">Number of requested items that the response covers, starting at the first.</param>
[GenerateSerializer, Immutable, Alias("opsync.state-found")]
public sealed record StateItemsResponse(
    [property: Id(0)] Hash32[] Hashes, [property: Id(1)] byte[][] Values, [property: Id(2)] int Covered);
