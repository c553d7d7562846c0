using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>A request of a peer that waits for its answer.</summary>
internal readonly record struct EthRequest(
    EthMessageId ResponseType, ulong Id, long ArrivedAt, HeadersQuery Headers, ReadOnlyMemory<Hash32> Hashes)
{
    /// <summary>An empty answer that takes as much as was asked for, and as a message may have.</summary>
    /// <param name="sizeSoft">The body that passes this size is the last; in bytes. Headers have to be complete.</param>
    public EthResponseBuilder BeginResponse(int sizeSoft) => ResponseType == EthMessageId.BlockHeaders
        ? new EthResponseBuilder(Headers.Count) : new EthResponseBuilder(Hashes.Length, sizeSoft);

    /// <summary>Reads a request, which then holds no memory of the message.</summary>
    public static bool TryRead(EthMessageId id, ReadOnlySpan<byte> message, long arrivedAt, out EthRequest request)
    {
        HeadersQuery headers = default;
        Hash32[] hashes = [];
        bool isRead = id == EthMessageId.GetBlockHeaders
            ? HeadersQuery.TryRead(message, out ulong requestId, out headers)
            : HashesQuery.TryRead(message, out requestId, out hashes);
        request = new EthRequest(id + 1, requestId, arrivedAt, headers, hashes);
        return isRead;
    }
}
