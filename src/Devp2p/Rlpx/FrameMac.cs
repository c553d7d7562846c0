using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Crypto;

namespace OpSync.Devp2p.Rlpx;

/// <summary>
/// The MAC state of one direction: a running hash of all bytes sent, mixed with a secret at each frame (devp2p rlpx.md, "MAC").
/// Not thread-safe. Allocates nothing per frame.
/// </summary>
internal sealed class FrameMac(Hash32 secret) : IDisposable
{
    public const int Size = 16;

    private readonly RunningKeccak256 _state = new();
    private readonly AesBlocks _cipher = new(secret.Bytes);
    private readonly byte[] _digest = new byte[Size];
    private readonly byte[] _seed = new byte[Size];

    /// <summary>Adds bytes that have no code of their own.</summary>
    public void Append(ReadOnlySpan<byte> bytes) => _state.Append(bytes);

    public void ComputeHeaderMac(ReadOnlySpan<byte> ciphertext, Span<byte> mac)
    {
        ReadDigest();
        Change(ciphertext, mac);
    }

    /// <param name="ciphertext">All of it, with its padding.</param>
    public void ComputeDataMac(ReadOnlySpan<byte> ciphertext, Span<byte> mac)
    {
        _state.Append(ciphertext);
        ReadDigest();
        Change(_digest, mac);
    }

    public void Dispose() => _cipher.Dispose();

    /// <summary>The first half of the present digest.</summary>
    internal void ReadDigest() => _state.Digest().Bytes[..Size].CopyTo(_digest);

    private void Change(ReadOnlySpan<byte> with, Span<byte> mac)
    {
        with.CopyTo(_seed);
        _cipher.Apply(_seed, BinaryPrimitives.ReadUInt128BigEndian(_digest));
        _state.Append(_seed);
        _state.Digest().Bytes[..Size].CopyTo(mac);
    }
}
