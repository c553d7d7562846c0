using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Receipts;

/// <summary>The receipts root and logs bloom of a header.</summary>
/// <param name="root">The receipts root.</param>
/// <param name="bloom">The logs bloom.</param>
public readonly ref struct HeaderLogs(Hash32 root, ReadOnlySpan<byte> bloom)
{
    /// <summary>Fields in front: parent, ommers, fee recipient, state root, transactions root.</summary>
    private const int FieldsBefore = 5;

    /// <summary>The receipts root.</summary>
    public Hash32 Root { get; } = root;

    /// <summary>The filter of the logs: see <see cref="LogsBloom"/>.</summary>
    public ReadOnlySpan<byte> Bloom { get; } = bloom;

    /// <summary>Reads both fields from an RLP header, ignoring the others.</summary>
    public static bool TryRead(ReadOnlySpan<byte> rlp, out HeaderLogs logs)
    {
        logs = default;
        RlpReader reader = new(rlp);
        if (!reader.TryReadList(out RlpReader fields)) return false;
        for (int i = 0; i < FieldsBefore; i++)
        {
            if (!fields.TryReadString(out _)) return false;
        }

        if (!fields.TryReadString(out ReadOnlySpan<byte> root) || root.Length != Hash32.Size) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> bloom) || bloom.Length != LogsBloom.Size) return false;
        logs = new HeaderLogs(new Hash32(root), bloom);
        return true;
    }

    /// <summary>Whether the block may have a log with one of each group of alternatives.</summary>
    /// <param name="wanted">As <see cref="LogsBloom.BitsOf"/> gives them.</param>
    public bool MayHave(ulong[][] wanted)
    {
        foreach (ulong[] alternatives in wanted)
        {
            bool hasOne = false;
            foreach (ulong bits in alternatives) hasOne = hasOne || LogsBloom.MayHave(Bloom, bits);
            if (!hasOne) return false;
        }

        return Bloom.ContainsAnyExcept((byte)0);
    }
}
