using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>The range of full blocks that a node announces, in Status and BlockRangeUpdate.</summary>
/// <remarks>Peers may have many more blocks than they announce: op-reth sends updates only every few minutes.</remarks>
public readonly record struct EthRange(ulong Earliest, ulong Latest, Hash32 LatestHash)
{
    /// <summary>False for a range that makes every client disconnect.</summary>
    public bool IsValid => Earliest <= Latest && !LatestHash.IsZero;

    /// <summary>Parses a BlockRangeUpdate without validating it; see <see cref="IsValid"/>.</summary>
    internal static bool TryRead(ReadOnlySpan<byte> message, out EthRange range)
    {
        range = default;
        RlpReader reader = new(message);
        return reader.TryReadList(out RlpReader fields) && reader.IsEnd && TryReadFields(ref fields, out range) && fields.IsEnd;
    }

    internal static bool TryReadFields(ref RlpReader fields, out EthRange range)
    {
        range = default;
        if (!fields.TryReadUInt64(out ulong earliest) || !fields.TryReadUInt64(out ulong latest)) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> hash, Hash32.Size) || hash.Length != Hash32.Size) return false;
        range = new EthRange(earliest, latest, new Hash32(hash));
        return true;
    }

    /// <summary>Writes a BlockRangeUpdate.</summary>
    internal byte[] ToRlp() => RlpItem.ListOf(FieldsToRlp());

    internal byte[] FieldsToRlp() => [.. RlpItem.Of(Earliest), .. RlpItem.Of(Latest), .. RlpItem.Of(LatestHash.Bytes)];
}
