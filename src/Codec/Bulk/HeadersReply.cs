using System.Buffers.Binary;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Bulk;

/// <summary>An answer of headers, checked: numbers without gaps downwards, each header the one that the header above names.</summary>
/// <remarks>What is proven: the headers hang together, and on the hash asked for if there was one. Whether the first of an answer
/// without such a hash is on the chain is for others to find.</remarks>
/// <param name="Code">Result code. Other than success, nothing but <paramref name="RetryAfter"/> follows.</param>
/// <param name="Hashes">Hashes from the height asked for downwards; one or more for a success.</param>
/// <param name="BottomParent">Parent hash of the lowest header.</param>
/// <param name="End">Why it ends there.</param>
/// <param name="RetryAfter">When to ask again; zero if not said.</param>
public sealed record HeadersReply(BulkCode Code, Hash32[] Hashes, Hash32 BottomParent, BulkEnd End, TimeSpan RetryAfter)
{
    /// <summary>Checks an answer. Never throws for what is in the bytes.</summary>
    /// <param name="reply">The answer, where there is no fault.</param>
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
            if ((ulong)hashes.Count > request.Number || info.Number != request.Number - (ulong)hashes.Count) return BulkFault.WrongNumber;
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
