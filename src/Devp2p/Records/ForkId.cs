using System.Buffers.Binary;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Records;

/// <summary>
/// An execution client's fork identifier (EIP-2124, EIP-6122). <see cref="ForkList"/> computes and validates it.
/// </summary>
/// <param name="Hash">Checksum of the genesis hash and all activated hardforks.</param>
/// <param name="Next">The next known hardfork, as a block number or Unix timestamp; 0 for none.</param>
public readonly record struct ForkId(uint Hash, ulong Next)
{
    private const int HashSize = sizeof(uint);

    /// <summary>Reads the list <c>[hash, next]</c>. The reader moves only when it succeeds.</summary>
    public static bool TryRead(ref RlpReader reader, out ForkId forkId)
    {
        forkId = default;
        RlpReader rest = reader;
        if (!rest.TryReadList(out RlpReader items) || !items.TryReadString(out ReadOnlySpan<byte> hash) || hash.Length != HashSize
            || !items.TryReadUInt64(out ulong next) || !items.IsEnd)
        {
            return false;
        }

        forkId = new ForkId(BinaryPrimitives.ReadUInt32BigEndian(hash), next);
        reader = rest;
        return true;
    }

    /// <summary>Writes the list <c>[hash, next]</c>.</summary>
    internal byte[] ToRlp()
    {
        byte[] hash = new byte[HashSize];
        BinaryPrimitives.WriteUInt32BigEndian(hash, Hash);
        return RlpItem.ListOf(RlpItem.Of(hash), RlpItem.Of(Next));
    }

    /// <summary>The hash in hex and the next fork, as <c>c29239af/1799683201</c>.</summary>
    public override string ToString() => $"{Hash:x8}/{Next}";
}
