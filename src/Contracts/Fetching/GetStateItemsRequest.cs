using OpSync.Codec.Bulk;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Contracts.Fetching;

/// <summary>Asks for nodes and code of a state by their hashes. The answer is a <see cref="StateItemsResponse"/>.</summary>
/// <param name="Items">What is wanted, each once, at most 1,024.</param>
[GenerateSerializer, Immutable, Alias("opsync.state-question")]
public sealed record GetStateItemsRequest([property: Id(0)] StateItemKey[] Items) : PeerRequest
{
    /// <summary>Bytes of one answer, unless a single item has more.</summary>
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
        return reply is null ? new ParsedResponse(fault) : Check(reply.Items) with { Code = reply.Code, RetryAfter = reply.RetryAfter };
    }

    /// <summary>Compares what came with what was asked for.</summary>
    /// <param name="items">What the source says of each item, from the first on: its bytes, or null if it lacks the item.</param>
    public ParsedResponse Check(IReadOnlyList<byte[]?> items)
    {
        ArgumentNullException.ThrowIfNull(items);
        HashSet<Hash32> pending = [.. Items.Select(static i => i.Hash)];
        List<Hash32> hashes = [];
        List<byte[]> values = [];
        BulkFault fault = BulkFault.None;
        foreach (byte[] bytes in items.OfType<byte[]>())
        {
            // Whatever follows the first fault is not worth a hash.
            Hash32 hash = Keccak256.Hash(bytes);
            if (!pending.Remove(hash)) fault = BulkFault.NotAsked;
            if (fault != BulkFault.None) break;
            hashes.Add(hash);
            values.Add(bytes);
        }

        return new ParsedResponse(fault, Value: new StateItemsResponse([.. hashes], [.. values], items.Count));
    }
}

/// <summary>Nodes and code of a state.</summary>
/// <param name="Hashes">Hashes of what came, as computed where it arrived.</param>
/// <param name="Values">The bytes of each. Never changed, never pooled.</param>
/// <param name="Covered">Of the items asked for, how many the answer is about, from the first on.</param>
[GenerateSerializer, Immutable, Alias("opsync.state-found")]
public sealed record StateItemsResponse(
    [property: Id(0)] Hash32[] Hashes, [property: Id(1)] byte[][] Values, [property: Id(2)] int Covered);
