using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Eth;

/// <summary>The eth Status message: a node's chain, fork ID and block range.</summary>
/// <param name="NetworkId">The chain ID, on OP Stack chains.</param>
/// <param name="ForkId">The fork ID at its latest block.</param>
internal readonly record struct EthStatus(ulong Version, ulong NetworkId, Hash32 Genesis, ForkId ForkId, EthRange Range)
{
    /// <summary>Reads a message of version 69; an older one has other fields.</summary>
    public static bool TryRead(ReadOnlySpan<byte> message, out EthStatus status)
    {
        status = default;
        RlpReader reader = new(message);
        if (!reader.TryReadList(out RlpReader fields) || !reader.IsEnd) return false;
        if (!fields.TryReadUInt64(out ulong version) || !fields.TryReadUInt64(out ulong networkId)) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> genesis) || genesis.Length != Hash32.Size) return false;
        if (!ForkId.TryRead(ref fields, out ForkId forkId)) return false;
        if (!EthRange.TryReadFields(ref fields, out EthRange range) || !fields.IsEnd) return false;
        status = new EthStatus(version, networkId, new Hash32(genesis), forkId, range);
        return true;
    }

    public byte[] ToRlp() => RlpItem.ListOf(
    [
        .. RlpItem.Of(Version),
        .. RlpItem.Of(NetworkId),
        .. RlpItem.Of(Genesis.Bytes),
        .. ForkId.ToRlp(),
        .. Range.FieldsToRlp(),
    ]);
}
