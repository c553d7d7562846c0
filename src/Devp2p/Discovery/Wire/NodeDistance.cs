using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>XOR distance between two node IDs, as a 256-bit number.</summary>
internal readonly record struct NodeDistance(UInt128 High, UInt128 Low) : IComparable<NodeDistance>
{
    public const int BitsMax = 256;

    /// <summary>The log distance used by FINDNODE. 0 only for equal IDs.</summary>
    public int Bits => High > 0 ? BitsMax - (int)UInt128.LeadingZeroCount(High) : 128 - (int)UInt128.LeadingZeroCount(Low);

    public static NodeDistance Between(in Hash32 a, in Hash32 b) =>
        new(Half(a, 0) ^ Half(b, 0), Half(a, 16) ^ Half(b, 16));

    public int CompareTo(NodeDistance other) => High == other.High ? Low.CompareTo(other.Low) : High.CompareTo(other.High);

    private static UInt128 Half(in Hash32 id, int offset) => BinaryPrimitives.ReadUInt128BigEndian(id.Bytes[offset..]);
}
