using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using OpSync.Codec.Bulk;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;
using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Fetching;

/// <summary>Requests consecutive blocks with <c>debug_getRawBlock</c>: see <see cref="RawMethod"/>.</summary>
/// <remarks>
/// A raw block states no hash, so by itself a damaged one looks like a block of another branch. The highest block of a batch is
/// therefore requested as JSON, and the raw blocks must be its ancestors. They are then exactly the blocks that JSON would have
/// returned, and a later penalty never rests on the raw method.
/// </remarks>
internal static class RpcRawBlocks
{
    public const string Method = "debug_getRawBlock";

    /// <summary>Requests at least two blocks.</summary>
    /// <returns>All blocks, the lowest on top, which the caller disposes; null if they must be requested as JSON.</returns>
    public static Task<Stack<SpanPart>?> TryFetchAsync(
        RpcSyncClient client, ulong first, int count, IReadBudget budget, CancellationToken cancellationToken)
    {
        string[] calls =
        [
            .. Enumerable.Range(0, count - 1).Select(i => Call(i, first + (ulong)i)),
            RpcSyncClient.BlockCall(count - 1, first + (ulong)(count - 1), isFull: true),
        ];
        return client.RawBlocks.TryAsync(client.SendOnceAsync(calls, null, budget, cancellationToken), ReadAsync);

        async Task<Stack<SpanPart>?> ReadAsync(RpcBlocks responses)
        {
            if (responses.Read(count - 1, out JsonElement top) is not null) return null;
            if (!HexJson.TryReadBlock(top, out L1BlockRef reference)) return null;
            RpcBlockDecoder decoder = new(client, client.Chain, [top], budget);
            (PooledResponse? wire, _) = await decoder.DecodeAsync(top, cancellationToken).ConfigureAwait(false);
            return wire is null ? null : ReadAncestors(responses, count, wire, reference.ParentHash);
        }
    }

    /// <summary>Requests a block that the endpoint has just returned as JSON.</summary>
    public static Task ProbeAsync(RpcSyncClient client, BlockId block, IReadBudget budget, CancellationToken cancellationToken)
    {
        return client.RawBlocks.ProbeAsync(
            token => client.SendProbeAsync(Call(0, block.Number), null, budget, token), IsValid, cancellationToken);

        bool IsValid(RpcBlocks response)
        {
            PlainBlock? read = Read(response, 0, block.Hash, out _);
            read?.Buffer.Dispose();
            return read is not null;
        }
    }

    private static string Call(int id, ulong number) => RpcSyncClient.Call(id, Method, RpcSyncClient.Quantity(number));

    private static Stack<SpanPart>? ReadAncestors(RpcBlocks responses, int count, PooledResponse top, Hash32 parent)
    {
        Stack<SpanPart> parts = new(count);
        parts.Push(new SpanPart(top, responses.Elapsed, responses.Elapsed));
        while (parts.Count < count && Read(responses, count - 1 - parts.Count, parent, out parent) is { } block)
            parts.Push(new SpanPart(block.Buffer, responses.Elapsed, responses.Elapsed, PlainSize: block.Size));
        if (parts.Count == count) return parts;
        foreach (SpanPart part in parts) part.Wire!.Dispose();
        return null;
    }

    /// <returns>Null unless the call has returned the block with this hash.</returns>
    private static PlainBlock? Read(RpcBlocks responses, int call, Hash32 hash, out Hash32 parent)
    {
        parent = default;
        if (responses.Read(call, out JsonElement result) is not null) return null;
        if (JsonMarshal.GetRawUtf8Value(result) is not [(byte)'"', (byte)'0', (byte)'x', .. var digits, _]) return null;
        byte[] rlp = BufferPool.Rent(digits.Length / 2);
        bool isHex = Convert.FromHexString(digits, rlp, out _, out int length) == OperationStatus.Done;
        PlainBlock? block = isHex ? Decode(rlp.AsSpan(0, length), hash, out parent) : null;
        BufferPool.Return(rlp);
        return block;
    }

    /// <param name="rlp">The list <c>[header, transactions, ommers, withdrawals]</c>, which is overwritten.</param>
    private static PlainBlock? Decode(Span<byte> rlp, Hash32 hash, out Hash32 parent)
    {
        parent = default;
        RlpReader reader = new(rlp);
        if (!reader.TryReadList(out RlpReader parts) || !reader.IsEnd) return null;
        ReadOnlySpan<byte> all = parts.Rest;
        if (!parts.TryReadList(out _)) return null;
        int bodySize = parts.Rest.Length;
        if (!HeaderInfo.TryRead(all[..^bodySize], out HeaderInfo header) || header.Hash != hash) return null;
        parent = header.ParentHash;
        BodyMatcher matcher = new([all[..^bodySize].ToArray()]);

        // The items after the header become a body, as devp2p sends it, with a list header in front of them.
        Span<byte> body = rlp[^(RlpWriter.HeaderSize(bodySize) + bodySize)..];
        new RlpWriter(body).WriteListHeader(bodySize);
        bool isValid = matcher.TryTake(body, out _, out JoinedBlock block) && block.SszSize <= PayloadByNumber.SizeMax;
        return isValid ? PlainBlock.Of(block) : null;
    }
}
