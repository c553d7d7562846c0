using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>Reads records that others send, and remembers the good ones: the same come again and again, and to check a signature
/// takes 0.1 ms. Not thread-safe.</summary>
internal sealed class RecordCache
{
    /// <summary>Records remembered, each of about half a kilobyte.</summary>
    private const int CountMax = 4_096;

    /// <summary>Behind the headers of the list and of the signature, which have 4 or 5 bytes. What follows differs in all
    /// records. </summary>
    private const int KeyOffset = 4;

    private readonly LruMap<Hash32, NodeRecord> _byStart = new(CountMax);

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
