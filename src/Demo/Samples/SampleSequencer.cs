using System.Security.Cryptography;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Codec.Snappy;

namespace OpSync.Demo.Samples;

/// <summary>Signs the blocks of a sample chain and encodes them as sequencer gossip messages. Not thread-safe.</summary>
public sealed class SampleSequencer : IDisposable
{
    private readonly ulong _chainId;
    private readonly NodeKey _key;

    /// <param name="seed">Determines the key. The key is therefore predictable and offers no security.</param>
    public SampleSequencer(ulong chainId, ulong seed = 1)
    {
        _chainId = chainId;
        byte[] secret = SHA256.HashData(BitConverter.GetBytes(seed));
        _key = NodeKey.TryCreate(secret, out NodeKey? key)
            ? key : throw new ArgumentException("The seed does not yield a valid private key.", nameof(seed));
        Address = Secp256k1Ecdsa.AddressOf(key.PublicKey.Uncompressed);
    }

    /// <summary>The address that its signatures recover to.</summary>
    public Address Address { get; }

    /// <summary>Signs a payload, with its envelope from version 3 on.</summary>
    public byte[] Sign(ReadOnlySpan<byte> ssz)
    {
        byte[] signature = new byte[BlockSignature.Size];
        _key.Sign(BlockSignature.HashOf(_chainId, ssz).Bytes, signature);
        return signature;
    }

    /// <summary>The data of a gossip message with a payload and its signature.</summary>
    public static byte[] Pack(ReadOnlySpan<byte> signature, ReadOnlySpan<byte> ssz)
    {
        byte[] content = [.. signature, .. ssz];
        byte[] target = new byte[SnappyBlock.CompressedSizeMax(content.Length)];
        return target[..SnappyBlock.Compress(content, target)];
    }

    /// <summary>The gossip message with a block of the chain.</summary>
    public byte[] ToMessage(SampleBlock block) => Pack(Sign(block.Ssz), block.Ssz);

    /// <inheritdoc/>
    public void Dispose() => _key.Dispose();
}
