using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Bulk;

/// <summary>
/// A verified ancestors response: the first block has the requested hash, and each following block is the parent of the previous
/// one.
/// </summary>
/// <param name="Code">Result code. For an error, only <paramref name="RetryAfter"/> is set.</param>
/// <param name="Blocks">The requested block and its ancestors, descending; at least one on success.</param>
/// <param name="End">Why the response ends.</param>
/// <param name="RetryAfter">Delay before retrying; zero if not specified.</param>
public sealed record AncestorsReply(BulkCode Code, IReadOnlyList<AncestorBlock> Blocks, BulkEnd End, TimeSpan RetryAfter)
{
    private const byte HasSignature = 1;

    /// <summary>Returns the maximum response size in bytes for a request.</summary>
    public static int SizeMax(in AncestorsRequest request) =>
        1 + (request.Count * (PayloadItem.HeadSize + PayloadItem.SignatureSize))
        + Math.Max(request.BytesMax, PayloadByNumber.SizeMax) + 4 + BulkProtocols.EndSize;

    /// <summary>Parses and verifies a response. Never throws on malformed input.</summary>
    /// <param name="chain">Chain of the blocks.</param>
    /// <param name="reply">The response, if there is no fault.</param>
    public static BulkFault Read(
        ReadOnlySpan<byte> source, in AncestorsRequest request, ChainSpec chain, out AncestorsReply? reply)
    {
        reply = null;
        BulkFault fault = BulkResponse.ReadCode(source, out BulkCode code, out TimeSpan retryAfter);
        if (fault != BulkFault.None) return fault;
        if (code != BulkCode.Success)
        {
            reply = new AncestorsReply(code, [], default, retryAfter);
            return BulkFault.None;
        }

        source = source[1..];
        List<AncestorBlock> blocks = [];
        PayloadResponseReader reader = new(chain);
        Hash32 expected = request.Hash;
        while (true)
        {
            if (source.Length < 4) return BulkFault.Truncated;
            uint length = BinaryPrimitives.ReadUInt32LittleEndian(source);
            if (length == 0) break;
            if (length > PayloadByNumber.SizeMax) return BulkFault.TooLarge;
            if (blocks.Count == request.Count) return BulkFault.TooMany;
            if (source.Length < PayloadItem.HeadSize) return BulkFault.Truncated;
            ulong number = BinaryPrimitives.ReadUInt64LittleEndian(source[4..]);
            byte flags = source[12];
            if (flags > HasSignature) return BulkFault.BadCode;
            int head = PayloadItem.HeadSize + (flags == HasSignature ? PayloadItem.SignatureSize : 0);
            if (source.Length < head + (int)length) return BulkFault.Truncated;
            ReadOnlySpan<byte> wire = source.Slice(head, (int)length);
            if (reader.Read(wire, number, out BlockInfo info) != PayloadFault.None) return BulkFault.BadBlock;
            if (info.Hash != expected) return BulkFault.WrongHash;
            blocks.Add(new AncestorBlock(info, reader.ToWire(wire)));
            expected = info.ParentHash;
            source = source[(head + (int)length)..];
        }

        fault = BulkResponse.ReadEnd(source[4..], out BulkEnd end, out retryAfter);
        if (fault != BulkFault.None) return fault;
        if (blocks.Count == 0) return BulkFault.Senseless;
        reply = new AncestorsReply(BulkCode.Success, blocks, end, retryAfter);
        return BulkFault.None;
    }
}

/// <summary>A block whose content and hash are verified.</summary>
/// <param name="Info">The block's metadata.</param>
/// <param name="Wire">The block as an exactly sized payload_by_number success response.</param>
public sealed record AncestorBlock(BlockInfo Info, byte[] Wire);
