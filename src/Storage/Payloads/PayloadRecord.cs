using System.Buffers.Binary;
using System.IO.Hashing;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage.Payloads;

/// <summary>
/// One block in a payload file: a fixed-length head, then signature, header and wire bytes. A record contains everything that the
/// index needs, so the index may lag by a few commits.
/// </summary>
/// <remarks>
/// <code>
/// 0 "OPB1"   4 wire length   8 header length   12 signature length   13 rank   14 last of its group   15 zero
/// 16 number  24 timestamp    32 hash           64 parent             96 checksum of all the rest
/// </code>
/// Numbers are little-endian. The checksum (XXH3) covers the record's location, so a record is not valid at any other location.
/// </remarks>
internal static class PayloadRecord
{
    /// <summary>Bytes before the signature.</summary>
    public const int HeadSize = 104;

    /// <summary>Maximum header size. It is far above real sizes, and only limits the effect of a corrupt length.</summary>
    public const int HeaderMax = 1 << 16;

    /// <summary>Maximum wire size, for the same purpose.</summary>
    public const int WireMax = 1 << 30;

    private const uint Magic = 0x3142_504f;

    private const int SignatureSize = 65;
    private const int ChecksumAt = 96;

    /// <summary>Bytes of a block's record before its wire bytes.</summary>
    public static int PrefixSize(StoredBlock block) => HeadSize + (block.Signature?.Length ?? 0) + (block.Header?.Length ?? 0);

    /// <summary>Writes everything but the wire bytes.</summary>
    public static void WritePrefix(
        Span<byte> target, StoredBlock block, TrustRank rank, bool isLast, int file, long offset, XxHash3 hash)
    {
        target[..HeadSize].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(target, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], block.Wire.Length);
        BinaryPrimitives.WriteInt32LittleEndian(target[8..], block.Header?.Length ?? 0);
        target[12] = (byte)(block.Signature?.Length ?? 0);
        target[13] = (byte)rank;
        target[14] = isLast ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], block.Number);
        BinaryPrimitives.WriteUInt64LittleEndian(target[24..], block.Timestamp);
        block.Hash.Bytes.CopyTo(target[32..]);
        block.ParentHash.Bytes.CopyTo(target[64..]);
        block.Signature?.CopyTo(target[HeadSize..]);
        block.Header?.CopyTo(target[(HeadSize + target[12])..]);
        BinaryPrimitives.WriteUInt64LittleEndian(target[ChecksumAt..], Checksum(target, block.Wire.Span, file, offset, hash));
    }

    /// <summary>Reads the lengths from a record's head. Returns false if the head is invalid.</summary>
    public static bool TryReadHead(ReadOnlySpan<byte> head, out int prefix, out int wire)
    {
        prefix = 0;
        wire = BinaryPrimitives.ReadInt32LittleEndian(head[4..]);
        int header = BinaryPrimitives.ReadInt32LittleEndian(head[8..]);
        if (BinaryPrimitives.ReadUInt32LittleEndian(head) != Magic || wire is < 1 or > WireMax || header is < 0 or > HeaderMax
            || head[12] is not (0 or SignatureSize))
        {
            return false;
        }

        prefix = HeadSize + head[12] + header;
        return true;
    }

    /// <summary>Parses a complete record. Returns null if its checksum is wrong.</summary>
    public static PayloadEntry? Read(ReadOnlyMemory<byte> record, int prefix, int file, long offset, XxHash3 hash)
    {
        ReadOnlySpan<byte> head = record.Span[..prefix];
        ReadOnlyMemory<byte> wire = record[prefix..];
        if (BinaryPrimitives.ReadUInt64LittleEndian(head[ChecksumAt..]) != Checksum(head, wire.Span, file, offset,
            hash))
        {
            return null;
        }

        int headerAt = HeadSize + head[12];
        StoredBlock block = new(
            BinaryPrimitives.ReadUInt64LittleEndian(head[16..]), new Hash32(head[32..64]), new Hash32(head[64..ChecksumAt]),
            BinaryPrimitives.ReadUInt64LittleEndian(head[24..]), wire,
            head[12] == 0 ? null : head[HeadSize..headerAt].ToArray(), prefix == headerAt ? null : head[headerAt..].ToArray());
        return new PayloadEntry(
            new AppendItem(block, (TrustRank)head[13]), new PayloadLocation(file, offset + prefix, wire.Length),
                IsLast: head[14] == 1);
    }

    private static ulong Checksum(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> wire, int file, long offset, XxHash3 hash)
    {
        Span<byte> location = stackalloc byte[12];
        BinaryPrimitives.WriteInt32LittleEndian(location, file);
        BinaryPrimitives.WriteInt64LittleEndian(location[4..], offset);
        hash.Append(location);
        hash.Append(prefix[..ChecksumAt]);
        hash.Append(prefix[HeadSize..]);
        hash.Append(wire);
        ulong value = hash.GetCurrentHashAsUInt64();
        hash.Reset();
        return value;
    }
}
