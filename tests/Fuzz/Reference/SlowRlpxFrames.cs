using System.Security.Cryptography;
using OpSync.TestKit.Reference;

namespace OpSync.Fuzz.Reference;

/// <summary>One direction of an RLPx connection, by devp2p rlpx.md, "Framing": the platform's AES for one block at a time, and a
/// hash of all that was sent for each digest.</summary>
internal sealed class SlowRlpxFrames(byte[] cipherSecret, byte[] macSecret)
{
    private readonly List<byte> _hashed = [];
    private int _blocks;

    /// <summary>Why a reader stops.</summary>
    public enum End
    {
        NoMoreBytes,
        Bad,
        TooLarge,
    }

    public byte[] Write(byte[] data)
    {
        byte[] header = Crypt([0, (byte)(data.Length >> 8), (byte)data.Length, 0xc2, 0x80, 0x80, .. new byte[10]]);
        byte[] padded = Crypt([.. data, .. new byte[(16 - (data.Length % 16)) % 16]]);
        return [.. header, .. CodeOfHeader(header), .. padded, .. CodeOfData(padded)];
    }

    public (List<byte[]> Frames, End End) Read(byte[] wire, int sizeMax)
    {
        List<byte[]> frames = [];
        while (wire.Length >= 32)
        {
            if (!CodeOfHeader(wire[..16]).SequenceEqual(wire[16..32])) return (frames, End.Bad);
            byte[] header = Crypt(wire[..16]);
            int size = (header[0] * 65_536) + (header[1] * 256) + header[2], end = 32 + ((size + 15) / 16 * 16);
            if (size == 0) return (frames, End.Bad);   // each frame has the id of its message
            if (size > sizeMax) return (frames, End.TooLarge);
            if (wire.Length < end + 16) break;
            if (!CodeOfData(wire[32..end]).SequenceEqual(wire[end..(end + 16)])) return (frames, End.Bad);
            frames.Add(Crypt(wire[32..end])[..size]);
            wire = wire[(end + 16)..];
        }

        return (frames, End.NoMoreBytes);
    }

    private byte[] Crypt(byte[] blocks) =>
    [
        .. blocks.Chunk(16).SelectMany(block => Xor(block, Encrypt(cipherSecret, SlowSecp256k1.Bytes(_blocks++)[16..]))),
    ];

    private byte[] CodeOfHeader(byte[] header)
    {
        _hashed.AddRange(Xor(Encrypt(macSecret, Digest()), header));
        return Digest();
    }

    private byte[] CodeOfData(byte[] data)
    {
        _hashed.AddRange(data);
        return CodeOfHeader(Digest());
    }

    private byte[] Digest() => SlowKeccak.Hash([.. _hashed])[..16];

    private static byte[] Encrypt(byte[] key, byte[] block)
    {
        using Aes aes = Aes.Create();
        aes.Key = key;
        return aes.EncryptEcb(block, PaddingMode.None);
    }

    private static byte[] Xor(byte[] left, byte[] right) => [.. left.Zip(right, static (a, b) => (byte)(a ^ b))];
}
