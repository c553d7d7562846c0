using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>Asks for a block by its hash, and for those below it. The answer is a list of <see cref="CheckedBlock"/>, from that
/// block downwards.</summary>
/// <param name="Number">Its height; null if not known. Many sources know blocks by their heights only.</param>
/// <param name="Count">Blocks wanted: this one and those below it.</param>
[GenerateSerializer, Immutable, Alias("opsync.ancestors-question")]
public sealed record GetAncestorsRequest(
    [property: Id(0)] Hash32 Hash, [property: Id(1)] ulong? Number, [property: Id(2)] int Count) : PeerRequest
{
    /// <summary>Bytes of one answer, unless a single block has more.</summary>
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
