using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Bulk;

/// <summary>The header fields that locate a block in a chain.</summary>
/// <param name="Hash">Keccak-256 of its RLP.</param>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
public readonly record struct HeaderInfo(ulong Number, Hash32 Hash, Hash32 ParentHash, ulong Timestamp)
{
    private const int LogsBloomSize = 256;
    private const int FieldSizeMax = 32;

    /// <summary>Number of header fields up to the base fee (EIP-1559).</summary>
    private const int FieldsMin = 16;

    /// <summary>
    /// Number of header fields up to <c>blockAccessListHash</c> and <c>slotNumber</c> of Amsterdam (EIP-7928, EIP-7843).
    /// </summary>
    private const int FieldsMax = 23;

    /// <summary>Number of fields in the latest header that a payload can represent.</summary>
    private const int PayloadFieldCount = 21;

    /// <summary>
    /// True if the header has fields that no supported payload version can represent, so its block cannot be stored.
    /// </summary>
    public bool HasUnknownForkFields { get; private init; }

    /// <summary>
    /// Parses and hashes a header without validating its content. The content is trusted once a trusted block references its
    /// hash.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> rlp, out HeaderInfo info)
    {
        info = default;
        if (rlp.Length > BlockHeaderView.SizeMax) return false;
        RlpReader reader = new(rlp);
        if (!reader.TryReadList(out RlpReader fields) || !reader.IsEnd) return false;

        Hash32 parent = default;
        ulong number = 0;
        ulong timestamp = 0;
        int count = 0;
        for (; !fields.IsEnd; count++)
        {
            bool read = count switch
            {
                8 => fields.TryReadUInt64(out number),
                11 => fields.TryReadUInt64(out timestamp),
                _ => TryReadBytes(ref fields, count, ref parent),
            };
            if (!read) return false;
        }

        if (count is < FieldsMin or > FieldsMax) return false;
        info =
            new HeaderInfo(number, Keccak256.Hash(rlp), parent, timestamp) { HasUnknownForkFields = count > PayloadFieldCount };
        return true;
    }

    private static bool TryReadBytes(ref RlpReader fields, int fieldIndex, ref Hash32 parent)
    {
        if (!fields.TryReadString(out ReadOnlySpan<byte> value, fieldIndex == 6 ? LogsBloomSize : FieldSizeMax)) return false;
        if (fieldIndex != 0) return true;
        if (value.Length != Hash32.Size) return false;
        parent = new Hash32(value);
        return true;
    }
}
