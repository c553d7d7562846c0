using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>
/// Requests one block by height, which every node supports. The response is a list of one <see cref="CheckedBlock"/>.
/// </summary>
/// <param name="Hash">Expected block hash; null to accept any block at that height.</param>
[GenerateSerializer, Immutable, Alias("opsync.block-question")]
public sealed record GetBlockRequest([property: Id(0)] ulong Number, [property: Id(1)] Hash32? Hash = null) : PeerRequest
{
    /// <inheritdoc/>
    public override bool IsForBlocks => true;

    /// <inheritdoc/>
    public override ulong Height => Number;

    /// <inheritdoc/>
    public override int SizeMax => PayloadByNumber.SizeMax;

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) =>
        [PayloadByNumber.ProtocolId(chainId), PayloadByNumber.ProtocolIdOfSpec(chainId)];

    /// <inheritdoc/>
    public override byte[] Write()
    {
        byte[] bytes = new byte[PayloadByNumber.RequestSize];
        PayloadByNumber.WriteRequest(Number, bytes);
        return bytes;
    }

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        PayloadResponseReader reader = new(chain);
        PayloadFault fault = reader.Read(response, Number, out BlockInfo info);

        // A block from another branch is not misbehavior.
        if (fault == PayloadFault.NotFound || (fault == PayloadFault.None && Hash is { } hash && hash != info.Hash))
            return new ParsedResponse(BulkFault.None, BulkCode.NotFound);
        if (fault != PayloadFault.None) return new ParsedResponse(fault.IsMalformed() ? BulkFault.BadBlock : BulkFault.Truncated);
        return new ParsedResponse(BulkFault.None, Value: new[] { CheckedBlock.Of(info, reader.ToWire(response)) });
    }
}

/// <summary>A block whose content and hash have been verified.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="Wire">The success response of payload_by_number. Exact size, never modified, never pooled.</param>
/// <param name="Signature">The 65-byte signature received with the block, unverified; null if there was none.</param>
[GenerateSerializer, Immutable, Alias("opsync.checked-block")]
public sealed record CheckedBlock(
    [property: Id(0)] BlockId Id, [property: Id(1)] Hash32 ParentHash, [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire, [property: Id(4)] byte[]? Signature = null)
{
    /// <summary>Creates a block from the result of verifying its bytes.</summary>
    public static CheckedBlock Of(in BlockInfo info, byte[] wire) => new(info.Id, info.ParentHash, info.Timestamp, wire);
}
