using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Block = System.Runtime.Intrinsics.Vector128<byte>;

namespace OpSync.Devp2p.Crypto;

/// <summary>XORs data with the AES encryption of consecutive counters. Not thread-safe.</summary>
/// <remarks>.NET has no counter mode, so the counters are encrypted in ECB mode.</remarks>
internal sealed class AesBlocks : IDisposable
{
    public const int Size = 16;

    /// <summary>Maximum bytes per call to the cipher; large enough that a long message needs few calls.</summary>
    private const int ChunkSize = 4_096;

    private readonly ICryptoTransform _cipher;
    private byte[] _keyStream = [];   // grows on demand, up to a chunk

    public AesBlocks(ReadOnlySpan<byte> key)
    {
        using Aes aes = Aes.Create();
        aes.Mode = CipherMode.ECB;
        aes.Padding = PaddingMode.None;
        aes.SetKey(key);
        _cipher = aes.CreateEncryptor();
    }

    /// <summary>XORs each block with an encrypted counter.</summary>
    /// <param name="counter">Counter of the first block; incremented per block.</param>
    public void Apply(Span<byte> data, UInt128 counter)
    {
        while (!data.IsEmpty)
        {
            int size = Math.Min(ChunkSize, data.Length);
            if (_keyStream.Length < size) _keyStream = new byte[size];
            for (int at = 0; at < size; at += Size) BinaryPrimitives.WriteUInt128BigEndian(_keyStream.AsSpan(at), counter++);
            _cipher.TransformBlock(_keyStream, 0, size, _keyStream, 0);

            Span<Block> blocks = MemoryMarshal.Cast<byte, Block>(data[..size]);
            ReadOnlySpan<Block> stream = MemoryMarshal.Cast<byte, Block>(_keyStream.AsSpan(0, size));
            for (int i = 0; i < blocks.Length; i++) blocks[i] ^= stream[i];
            data = data[size..];
        }
    }

    public void Dispose()
    {
        _cipher.Dispose();
        CryptographicOperations.ZeroMemory(_keyStream);
    }
}
