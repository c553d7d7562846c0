using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Codec.Snappy;
using OpSync.Codec.Varint;

namespace OpSync.Codec.OpStack;

/// <summary>Decodes gossiped blocks and applies all stateless validation rules.</summary>
/// <remarks>
/// <code>
/// data = snappy block format( signature (65) || SSZ of the payload, with its envelope from version 3 on )
/// </code>
/// Not thread-safe. Holds a buffer of up to 10 MiB, so one reader per thread should serve all chains.
/// </remarks>
/// <param name="chain">The expected chain.</param>
/// <param name="bufferSize">Initial size of the buffer, which grows as needed.</param>
public sealed class GossipedBlockReader(ChainSpec chain, int bufferSize = 0)
{
    /// <summary>Bytes of an id.</summary>
    public const int IdSize = 20;

    /// <summary>Snappy's length has up to 5 bytes, but op-node accepts and relays one that is padded to 10.</summary>
    private const int LengthSizeMax = Uvarint.SizeMax;

    /// <summary>The bit of a recovery ID that marks a compressed public key in Bitcoin's compact signatures.</summary>
    private const byte CompressedKeyFlag = 4;

    private readonly ScratchBuffer _scratch = new(bufferSize);
    private int _length;
    private PayloadVersion _version;

    /// <summary>The rules that the next read applies.</summary>
    public ChainSpec Chain { get; set; } = chain;

    /// <summary>The signature of the last block that broke no rule. Valid until the next read.</summary>
    public ReadOnlySpan<byte> Signature => _scratch.Bytes.AsSpan(0, BlockSignature.Size);

    /// <summary>Timestamp of the last correctly signed block, even if it was out of range.</summary>
    public ulong Timestamp { get; private set; }

    /// <summary>Decodes and validates a message.</summary>
    /// <param name="version">Payload version of the message's topic.</param>
    /// <param name="block">The block, if it broke no rule.</param>
    /// <param name="signer">The recovered signer, if decoding got that far.</param>
    public GossipRule Read(
        ReadOnlySpan<byte> data, PayloadVersion version, BlockSigners signers, long unixSeconds, out L2BlockRef block,
        out Address signer)
    {
        block = default;
        signer = default;
        _length = 0;
        GossipRule rule = Decompress(data, out int length);
        if (rule != GossipRule.None) return rule;
        if (signers.Current is null) return GossipRule.NoSigner;
        NormalizeRecoveryId();
        ReadOnlySpan<byte> ssz = _scratch.Bytes.AsSpan(BlockSignature.Size, length - BlockSignature.Size);
        if (!BlockSignature.TryRecover(Chain.ChainId, ssz, Signature, out signer) || !signers.Contains(signer))
            return GossipRule.WrongSigner;
        if (ExecutionPayloadView.Read(ssz, version, out ExecutionPayloadView payload) != PayloadFault.None)
            return GossipRule.BadPayload;
        Timestamp = payload.Timestamp;
        rule = Validate(payload, unixSeconds);
        if (rule != GossipRule.None) return rule;
        if (!L2BlockRef.TryRead(payload, Chain, out L2BlockRef accepted)) return GossipRule.Unusable;
        block = accepted;
        _length = length;
        _version = version;
        return GossipRule.None;
    }

    /// <summary>The last block that broke no rule, as a success response of payload_by_number.</summary>
    /// <exception cref="InvalidOperationException">The last read did not accept a block.</exception>
    public byte[] ToWire() => _length > 0
        ? PayloadResponse.Encode(_scratch.Bytes.AsSpan(BlockSignature.Size, _length - BlockSignature.Size), _version)
        : throw new InvalidOperationException("No block was accepted.");

    /// <summary>Writes the id that op-node gives a message: SHA-256 over its unpacked content where it can be unpacked.</summary>
    /// <param name="id">Room for <see cref="IdSize"/> bytes.</param>
    public void WriteId(string topic, ReadOnlySpan<byte> data, Span<byte> id)
    {
        SnappyFault fault = SnappyBlock.TryReadLength(data, out int length, out _, LengthSizeMax);
        if (length > PayloadByNumber.SizeMax) fault = SnappyFault.TooLarge;
        if (fault == SnappyFault.None) fault = SnappyBlock.Decompress(data, _scratch.Reserve(length), out length, LengthSizeMax);
        _length = 0;
        bool isDecompressed = fault == SnappyFault.None;
        Span<byte> head = stackalloc byte[sizeof(uint) + sizeof(ulong)];
        int topicLength = Encoding.UTF8.GetByteCount(topic);
        BinaryPrimitives.WriteUInt32LittleEndian(head, isDecompressed ? 1u : 0u);
        BinaryPrimitives.WriteUInt64LittleEndian(head[sizeof(uint)..], (ulong)topicLength);
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(head);
        hash.AppendData(Encoding.UTF8.GetBytes(topic));
        hash.AppendData(isDecompressed ? _scratch.Bytes.AsSpan(0, length) : data);
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        hash.GetCurrentHash(digest);
        digest[..IdSize].CopyTo(id);
    }

    private GossipRule Decompress(ReadOnlySpan<byte> data, out int length)
    {
        // Stop early if the data cannot produce the declared length. op-node detects this during decompression.
        SnappyFault fault = SnappyBlock.TryReadLength(data, out length, out _, LengthSizeMax);
        if (fault == SnappyFault.TooLarge || length > PayloadByNumber.SizeMax) return GossipRule.TooLarge;
        if (fault == SnappyFault.BadHeader || data.IsEmpty) return GossipRule.BadLength;
        if (fault != SnappyFault.None) return GossipRule.BadSnappy;
        if (length <= BlockSignature.Size) return GossipRule.TooShort;
        fault = SnappyBlock.Decompress(data, _scratch.Reserve(length), out length, LengthSizeMax);
        return fault == SnappyFault.None ? GossipRule.None : GossipRule.BadSnappy;
    }

    /// <summary>
    /// op-node is built without cgo, and go-ethereum then ignores <see cref="CompressedKeyFlag"/>. Anyone can set that bit, and
    /// op-nodes relay only the first copy of a block. The signature is stored without it, because other verifiers reject it.
    /// </summary>
    private void NormalizeRecoveryId() => _scratch.Bytes[BlockSignature.Size - 1] &= byte.MaxValue ^ CompressedKeyFlag;

    private GossipRule Validate(in ExecutionPayloadView payload, long unixSeconds)
    {
        if (payload.Timestamp < (ulong)Math.Max(0, unixSeconds - GossipTimes.PastMaxSeconds)) return GossipRule.TooOld;
        if (payload.Timestamp > (ulong)Math.Max(0, unixSeconds + GossipTimes.FutureMaxSeconds)) return GossipRule.TooEarly;
        if (payload.Transactions.ContainsEmpty()) return GossipRule.Unusable;
        if (payload.ComputeBlockHash() != payload.BlockHash) return GossipRule.WrongHash;
        if (payload.ExcessBlobGas != 0) return GossipRule.BlobGas;
        if (payload.BlobGasUsed != 0 && Chain.ForkAt(payload.Timestamp) < Fork.Jovian)
            return Chain.Forks[Fork.Jovian] is null ? GossipRule.OtherLayout : GossipRule.BlobGas;
        if (Chain.VersionAt(payload.Timestamp) != payload.Version) return GossipRule.OtherLayout;
        return TimeDeposit.IsValid(Chain, in payload) ? GossipRule.None : GossipRule.TimeDeposit;
    }
}

/// <summary>How far a gossiped block's time may be from our clock, as in op-node.</summary>
public static class GossipTimes
{
    /// <summary>Seconds into the past.</summary>
    public const long PastMaxSeconds = 60;

    /// <summary>Seconds into the future.</summary>
    public const long FutureMaxSeconds = 5;
}

/// <summary>The addresses whose block signatures are accepted.</summary>
/// <param name="Current">The signer, or null if none is known.</param>
/// <param name="Previous">The previous signer, for a while after a rotation; otherwise null.</param>
public readonly record struct BlockSigners(Address? Current, Address? Previous = null)
{
    /// <summary>True if this address's signatures are accepted.</summary>
    public bool Contains(Address address) => Current == address || Previous == address;
}
