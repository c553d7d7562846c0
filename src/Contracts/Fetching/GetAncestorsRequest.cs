using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Requests a block by hash, together with its ancestors. The response is a list of <see cref="CheckedBlock"/> in descending
/// order, starting at that block.
/// </summary>
/// <param name="Number">Block height; null if unknown. Many data sources can only look blocks up by height.</param>
/// <param name="Count">Number of blocks requested, including this one.</param>
[GenerateSerializer, Immutable, Alias("opsync.ancestors-question")]
public sealed record GetAncestorsRequest(
    [property: Id(0)] Hash32 Hash, [property: Id(1)] ulong? Number, [property: Id(2)] int Count) : PeerRequest
{
    /// <summary>Maximum response size in bytes, unless a single block is larger.</summary>
    private const int BytesMax = 4 << 20;

    /// <inheritdoc/>
    public override bool IsForBlocks => true;

    /// <inheritdoc/>
    public override ulong Height => Number ?? 0;

    /// <inheritdoc/>
    public override int SizeMax => AncestorsReply.SizeMax(Request);

    /// <inheritdoc/>
    public override PeerRequest? Fallback => Number is { } number ? new GetBlockRequest(number, Hash) : null;

    private AncestorsRequest Request => new(Hash, Math.Min(Count, AncestorsRequest.CountMax), BytesMax);

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) => [BulkProtocols.Ancestors(chainId)];

    /// <inheritdoc/>
    public override byte[] Write()
    {
        byte[] bytes = new byte[AncestorsRequest.Size];
        Request.Write(bytes);
        return bytes;
    }

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        BulkFault fault = AncestorsReply.Read(response, Request, chain, out AncestorsReply? reply);
        return reply is null ? new ParsedResponse(fault) : new ParsedResponse(
            fault, reply.Code, reply.Blocks.Select(static b => CheckedBlock.Of(b.Info, b.Wire)).ToArray(), reply.RetryAfter);
    }
}
