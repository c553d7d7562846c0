using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Bulk;

/// <summary>A verified headers response: consecutive descending numbers, linked by parent hash.</summary>
/// <remarks>
/// Proves that the headers are linked to each other and to the requested hash, if any. Without a requested hash, the caller must
/// establish that the first header is canonical.
/// </remarks>
/// <param name="Code">Result code. For an error, only <paramref name="RetryAfter"/> is set.</param>
/// <param name="Hashes">Hashes from the requested height downward; at least one on success.</param>
/// <param name="BottomParent">Parent hash of the lowest header.</param>
/// <param name="End">Why the response ends.</param>
/// <param name="RetryAfter">Delay before retrying; zero if not specified.</param>
public sealed record HeadersReply(BulkCode Code, Hash32[] Hashes, Hash32 BottomParent, BulkEnd End, TimeSpan RetryAfter)
{
    /// <summary>Parses and verifies a response. Never throws on malformed input.</summary>
    /// <param name="reply">The response, if there is no fault.</param>
    public static BulkFault Read(ReadOnlySpan<byte> source, in HeadersRequest request, out HeadersReply? reply)
    {
        reply = null;
        BulkFault fault = BulkResponse.ReadCode(source, out BulkCode code, out TimeSpan retryAfter);
        if (fault != BulkFault.None) return fault;
        if (code != BulkCode.Success)
        {
            reply = new HeadersReply(code, [], default, default, retryAfter);
            return BulkFault.None;
        }

        source = source[1..];
        List<Hash32> hashes = new(request.Count);
        Hash32? expected = request.Hash;
        while (true)
        {
            if (source.Length < 2) return BulkFault.Truncated;
            int length = BinaryPrimitives.ReadUInt16LittleEndian(source);
            source = source[2..];
            if (length == 0) break;
            if (length > BlockHeaderView.SizeMax) return BulkFault.TooLarge;
            if (hashes.Count == request.Count) return BulkFault.TooMany;
            if (source.Length < length) return BulkFault.Truncated;
            if (!HeaderInfo.TryRead(source[..length], out HeaderInfo info)) return BulkFault.BadHeader;
            if ((ulong)hashes.Count > request.Number || info.Number != request.Number - (ulong)hashes.Count)
                return BulkFault.WrongNumber;
            if (expected is { } hash && hash != info.Hash) return BulkFault.WrongHash;
            hashes.Add(info.Hash);
            expected = info.ParentHash;
            source = source[length..];
        }

        fault = BulkResponse.ReadEnd(source, out BulkEnd end, out retryAfter);
        if (fault != BulkFault.None) return fault;
        if (hashes.Count == 0) return BulkFault.Senseless;
        reply = new HeadersReply(BulkCode.Success, [.. hashes], expected!.Value, end, retryAfter);
        return BulkFault.None;
    }
}
