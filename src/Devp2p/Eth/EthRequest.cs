using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Eth;

/// <summary>A pending request from a peer.</summary>
internal readonly record struct EthRequest(
    EthMessageId ResponseType, ulong Id, long ArrivedAt, HeadersQuery Headers, ReadOnlyMemory<Hash32> Hashes)
{
    /// <summary>Creates an empty response, limited by the requested count and the message size.</summary>
    /// <param name="sizeSoft">Soft limit in bytes for bodies. Not applied to headers, which must be complete.</param>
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
