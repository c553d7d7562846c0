using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Bulk;

/// <summary>An answer of ancestors, checked: the first block has the hash asked for, and each names the next one as its
/// parent.</summary>
/// <param name="Code">Result code. Other than success, nothing but <paramref name="RetryAfter"/> follows.</param>
/// <param name="Blocks">The blocks from the one asked for downwards; one or more for a success.</param>
/// <param name="End">Why it ends there.</param>
/// <param name="RetryAfter">When to ask again; zero if not said.</param>
public sealed record AncestorsReply(BulkCode Code, IReadOnlyList<AncestorBlock> Blocks, BulkEnd End, TimeSpan RetryAfter)
{
    private const byte HasSignature = 1;

    /// <summary>Largest answer in bytes to a request.</summary>
    public static int SizeMax(in AncestorsRequest request) =>
        1 + (request.Count * (PayloadItem.HeadSize + PayloadItem.SignatureSize))
        + Math.Max(request.BytesMax, PayloadByNumber.SizeMax) + 4 + BulkProtocols.EndSize;

    /// <summary>Checks an answer. Never throws for what is in the bytes.</summary>
    /// <param name="chain">Chain of the blocks.</param>
    /// <param name="reply">The answer, where there is no fault.</param>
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

/// <summary>A block whose content and hash were checked.</summary>
/// <param name="Info">What is known of it.</param>
/// <param name="Wire">The block as a success response of payload_by_number, of exact size.</param>
public sealed record AncestorBlock(BlockInfo Info, byte[] Wire);
