using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Requests a block and its original signature from another OpSync instance. The response is a <see cref="CheckedBlock"/> whose
/// signature is not verified.
/// </summary>
[GenerateSerializer, Immutable, Alias("opsync.signed-question")]
public sealed record GetSignedBlockRequest([property: Id(0)] ulong Number) : PeerRequest
{
    /// <inheritdoc/>
    public override bool IsForBlocks => true;

    /// <inheritdoc/>
    public override ulong Height => Number;

    /// <inheritdoc/>
    public override int SizeMax =>
        1 + PayloadItem.HeadSize + PayloadItem.SignatureSize + PayloadByNumber.SizeMax + 4 + BulkProtocols.EndSize;

    private PayloadsRequest Request => new(Number, Number, PayloadByNumber.SizeMax);

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) => [BulkProtocols.Payloads(chainId)];

    /// <inheritdoc/>
    public override byte[] Write()
    {
        byte[] bytes = new byte[PayloadsRequest.Size];
        Request.Write(bytes);
        return bytes;
    }

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        PayloadsFrames frames = new(Request);
        byte[]? signature = null;
        while (response.Length >= frames.BytesNeeded)
        {
            ReadOnlySpan<byte> part = response[..frames.BytesNeeded];
            response = response[part.Length..];
            if (part.Length == PayloadItem.SignatureSize) signature = part.ToArray();   // no other part has this length
            switch (frames.Take(part))
            {
                case PayloadsFrame.Payload when response.Length >= frames.WireLength:
                    ParsedResponse parsed = new GetBlockRequest(Number).Check(response[..frames.WireLength], chain);
                    return parsed.Value is CheckedBlock[] and [var block]
                        ? parsed with { Value = block with { Signature = signature } } : parsed;
                case PayloadsFrame.End:
                    return new ParsedResponse(BulkFault.None, frames.Code, RetryAfter: frames.RetryAfter);
                case PayloadsFrame.Fault:
                    return new ParsedResponse(frames.Fault);
            }
        }

        return new ParsedResponse(BulkFault.Truncated);
    }
}
