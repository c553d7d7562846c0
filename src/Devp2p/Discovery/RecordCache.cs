using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>
/// Parses received ENRs and caches valid ones, because records repeat often and a signature check takes 0.1 ms. Not thread-safe.
/// </summary>
internal sealed class RecordCache
{
    /// <summary>Maximum number of cached records, about 0.5 kB each.</summary>
    private const int CountMax = 4_096;

    /// <summary>Skips the list and signature headers (4 or 5 bytes). The following bytes are unique per record.</summary>
    private const int KeyOffset = 4;

    private readonly LruTable<Hash32, NodeRecord> _byStart = new(CountMax);

    public bool TryRead(ReadOnlySpan<byte> rlp, [NotNullWhen(true)] out NodeRecord? record)
    {
        record = null;
        if (rlp.Length < KeyOffset + Hash32.Size) return false;
        Hash32 start = new(rlp.Slice(KeyOffset, Hash32.Size));
        if (_byStart.TryGet(start, out record) && record.Bytes.SequenceEqual(rlp)) return true;
        if (!NodeRecord.TryRead(rlp, out record)) return false;
        _byStart.Set(start, record);
        return true;
    }
}
