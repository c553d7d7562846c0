using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>A request by hashes: GetBlockBodies, GetReceipts or GetPooledTransactions.</summary>
internal static class HashesQuery
{
    /// <param name="hashes">The hashes, truncated to the maximum number of items per response.</param>
    public static bool TryRead(ReadOnlySpan<byte> message, out ulong requestId, out Hash32[] hashes)
    {
        hashes = [];
        if (!NumberedList.TryRead(message, out requestId, out RlpReader items)) return false;
        List<Hash32> read = [];
        while (!items.IsEnd)
        {
            if (!items.TryReadString(out ReadOnlySpan<byte> hash) || hash.Length != Hash32.Size) return false;
            if (read.Count < EthProtocol.ItemsMax) read.Add(new Hash32(hash));
        }

        hashes = [.. read];
        return true;
    }

    public static byte[] Write(ulong requestId, ReadOnlySpan<Hash32> hashes)
    {
        byte[] items = new byte[hashes.Length * (1 + Hash32.Size)];
        RlpWriter writer = new(items);
        foreach (ref readonly Hash32 hash in hashes) writer.WriteString(hash.Bytes);
        return NumberedList.Write(requestId, items);
    }
}
