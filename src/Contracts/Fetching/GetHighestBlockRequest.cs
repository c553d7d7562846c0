using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Requests the highest stored block of another OpSync instance. The response is its height, a <see cref="ulong"/>. The height is
/// unverified and only guides subsequent requests.
/// </summary>
[GenerateSerializer, Immutable, Alias("opsync.newest-question")]
public sealed record GetHighestBlockRequest : PeerRequest
{
    /// <inheritdoc/>
    public override int SizeExpected => StatusReply.SizeMax;

    /// <inheritdoc/>
    public override int SizeMax => StatusReply.SizeMax;

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) => [BulkProtocols.Status(chainId)];

    /// <inheritdoc/>
    public override byte[] Write() => new byte[StatusReply.RequestSize];

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        BulkFault fault = StatusReply.Read(response, out BulkCode code, out StatusReply? reply);
        return new ParsedResponse(fault, code, reply?.Available is [.., { } highest] ? highest.Last : null);
    }
}
