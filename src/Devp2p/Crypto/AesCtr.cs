using System.Buffers.Binary;
using System.Security.Cryptography;

namespace OpSync.Devp2p.Crypto;

/// <summary>AES in counter mode (NIST SP 800-38A, section 6.5), one stream over all calls. Not thread-safe.</summary>
/// <remarks>Encrypting and decrypting are the same.</remarks>
internal sealed class AesCtr : IDisposable
{
    public const int BlockSize = AesBlocks.Size;

    private readonly AesBlocks _blocks;
    private readonly byte[] _rest = new byte[BlockSize];   // key stream of the last partial block
    private int _used = BlockSize;                         // bytes of it already used
    private UInt128 _counter;

    /// <param name="counter">The initial counter block (IV); empty means zeros.</param>
    public AesCtr(ReadOnlySpan<byte> key, ReadOnlySpan<byte> counter = default, bool disableIntrinsics = false)
    {
        _blocks = new AesBlocks(key, disableIntrinsics);
        if (!counter.IsEmpty) Restart(counter);
    }

    /// <summary>Begins another stream with the same key.</summary>
    public void Restart(ReadOnlySpan<byte> counter)
    {
        if (counter.Length != BlockSize) throw new ArgumentException($"A counter has {BlockSize} bytes.", nameof(counter));
        _counter = BinaryPrimitives.ReadUInt128BigEndian(counter);
        _used = BlockSize;
    }

    /// <summary>Encrypts or decrypts in place.</summary>
    public void Apply(Span<byte> data)
    {
        data = data[UseRest(data)..];
        int fullBlocksSize = data.Length & -BlockSize;
        _blocks.Apply(data[..fullBlocksSize], _counter);
        _counter += (uint)(fullBlocksSize / BlockSize);
        if (fullBlocksSize == data.Length) return;

        Array.Clear(_rest);
        _blocks.Apply(_rest, _counter++);
        _used = 0;
        UseRest(data[fullBlocksSize..]);
    }

    public void Dispose()
    {
        _blocks.Dispose();
        CryptographicOperations.ZeroMemory(_rest);
    }

    private int UseRest(Span<byte> data)
    {
        int length = Math.Min(data.Length, BlockSize - _used);
        for (int i = 0; i < length; i++) data[i] ^= _rest[_used++];
        return length;
    }
}
