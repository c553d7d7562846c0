using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Security.Cryptography;
using Block = System.Runtime.Intrinsics.Vector128<byte>;
using Instructions = System.Runtime.Intrinsics.X86.Aes;

namespace OpSync.Devp2p.Crypto;

/// <summary>XORs data with the AES encryption of consecutive counters (FIPS 197). Not thread-safe.</summary>
/// <remarks>
/// Uses AES-NI where available, otherwise the platform cipher. The platform cipher also uses AES-NI, but passes counters and
/// results through memory, which takes twice as long.
/// </remarks>
internal sealed class AesBlocks : IDisposable
{
    public const int Size = 16;

    /// <summary>Maximum bytes per call to the platform cipher; large enough that a long message needs few calls.</summary>
    private const int ChunkSize = 4_096;

    private readonly uint[] _keys = [];   // four words a round
    private readonly ICryptoTransform? _cipher;
    private byte[] _chunk = [];   // as long as the longest piece so far, up to a chunk

    /// <param name="disableIntrinsics">True to disable the AES intrinsics.</param>
    public AesBlocks(ReadOnlySpan<byte> key, bool disableIntrinsics = false)
    {
        if (key.Length is not (16 or 24 or 32)) throw new ArgumentException("A key has 16, 24 or 32 bytes.", nameof(key));
        if (Instructions.IsSupported && !disableIntrinsics)
        {
            _keys = Expand(key);
            return;
        }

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
        if (_cipher is null) ApplyInstructions(MemoryMarshal.Cast<byte, Block>(data), counter);
        else ApplyCipher(_cipher, data, counter);
    }

    public void Dispose()
    {
        _cipher?.Dispose();
        CryptographicOperations.ZeroMemory(MemoryMarshal.AsBytes(_keys.AsSpan()));
        CryptographicOperations.ZeroMemory(_chunk);
    }

    private void ApplyInstructions(Span<Block> data, UInt128 counter)
    {
        ReadOnlySpan<Block> keys = MemoryMarshal.Cast<uint, Block>(_keys);
        Block first = keys[0];
        Block last = keys[^1];
        keys = keys[1..^1];

        // An instruction takes several cycles, but the next one can start at once if it is for another block.
        for (; data.Length >= 8; data = data[8..], counter += 8)
        {
            Block a = CounterBlock(counter) ^ first;
            Block b = CounterBlock(counter + 1) ^ first;
            Block c = CounterBlock(counter + 2) ^ first;
            Block d = CounterBlock(counter + 3) ^ first;
            Block e = CounterBlock(counter + 4) ^ first;
            Block f = CounterBlock(counter + 5) ^ first;
            Block g = CounterBlock(counter + 6) ^ first;
            Block h = CounterBlock(counter + 7) ^ first;
            foreach (Block key in keys)
            {
                a = Next(a, key);
                b = Next(b, key);
                c = Next(c, key);
                d = Next(d, key);
                e = Next(e, key);
                f = Next(f, key);
                g = Next(g, key);
                h = Next(h, key);
            }

            data[0] ^= Instructions.EncryptLast(a, last);
            data[1] ^= Instructions.EncryptLast(b, last);
            data[2] ^= Instructions.EncryptLast(c, last);
            data[3] ^= Instructions.EncryptLast(d, last);
            data[4] ^= Instructions.EncryptLast(e, last);
            data[5] ^= Instructions.EncryptLast(f, last);
            data[6] ^= Instructions.EncryptLast(g, last);
            data[7] ^= Instructions.EncryptLast(h, last);
        }

        foreach (ref Block block in data)
        {
            Block a = CounterBlock(counter++) ^ first;
            foreach (Block key in keys) a = Next(a, key);
            block ^= Instructions.EncryptLast(a, last);
        }
    }

    private void ApplyCipher(ICryptoTransform cipher, Span<byte> data, UInt128 counter)
    {
        while (!data.IsEmpty)
        {
            int size = Math.Min(ChunkSize, data.Length);
            if (_chunk.Length < size) _chunk = new byte[size];
            for (int at = 0; at < size; at += Size) BinaryPrimitives.WriteUInt128BigEndian(_chunk.AsSpan(at), counter++);
            cipher.TransformBlock(_chunk, 0, size, _chunk, 0);
            Span<Block> blocks = MemoryMarshal.Cast<byte, Block>(data[..size]);
            ReadOnlySpan<Block> stream = MemoryMarshal.Cast<byte, Block>(_chunk.AsSpan(0, size));
            for (int i = 0; i < blocks.Length; i++) blocks[i] ^= stream[i];
            data = data[size..];
        }
    }

    private static Block CounterBlock(UInt128 counter) => Vector128.Create(
        BinaryPrimitives.ReverseEndianness((ulong)(counter >> 64)), BinaryPrimitives.ReverseEndianness((ulong)counter)).AsByte();

    private static Block Next(Block block, Block key) => Instructions.Encrypt(block, key);

    /// <summary>The keys of all rounds (FIPS 197, section 5.2).</summary>
    private static uint[] Expand(ReadOnlySpan<byte> key)
    {
        int size = key.Length / sizeof(uint);
        uint[] words = new uint[4 * (size + 7)];
        key.CopyTo(MemoryMarshal.AsBytes(words.AsSpan()));
        uint constant = 1;
        for (int i = size; i < words.Length; i++)
        {
            uint word = words[i - 1];
            if (i % size == 0)
            {
                word = BitOperations.RotateRight(Substitute(word), 8) ^ constant;
                constant = constant << 1 ^ (constant >> 7) * 0x11b;
            }
            else if (size > 6 && i % size == 4)
            {
                word = Substitute(word);
            }

            words[i] = words[i - size] ^ word;
        }

        return words;
    }

    /// <summary>The step SubWord. The instruction takes the second word, and gives it as the first one.</summary>
    private static uint Substitute(uint word) =>
        Instructions.KeygenAssist(Vector128.Create(0, word, 0, 0).AsByte(), 0).AsUInt32().ToScalar();
}
