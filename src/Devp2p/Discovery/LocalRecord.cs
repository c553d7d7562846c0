using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery;

/// <summary>The local ENR, re-signed on each change. Not thread-safe, except for reading <see cref="Record"/>.</summary>
/// <param name="seq">Must exceed every previous sequence number. The time in milliseconds does, even across restarts.</param>
internal sealed class LocalRecord(NodeKey key, NodeRecordBuilder content, ulong seq)
{
    public NodeRecord Record { get; private set; } = content.Sign(key, seq);

    /// <summary>Changes entries. Where nothing differs, the record stays as it is.</summary>
    /// <returns>Whether there is a new version.</returns>
    /// <exception cref="InvalidOperationException">The record would be too large; it stays as it was.</exception>
    public bool Change(Action<NodeRecordBuilder> change)
    {
        NodeRecordBuilder changed = content.Copy();
        change(changed);

        // The same entries give the same signature.
        if (changed.Sign(key, Record.Seq).Bytes.SequenceEqual(Record.Bytes)) return false;
        Record = changed.Sign(key, Record.Seq + 1);
        content = changed;
        return true;
    }
}
