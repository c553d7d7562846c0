using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Snappy;

namespace OpSync.Codec.OpStack;

/// <summary>
/// Fully verifies payload_by_number responses: result code, version, snappy, SSZ, number, hardfork and block hash. It does not
/// establish that the block is canonical.
/// </summary>
/// <remarks>Not thread-safe. Holds a buffer of up to 10 MiB, so one reader per thread should serve all chains.</remarks>
/// <param name="chain">The expected chain.</param>
/// <param name="backend">Instruction set for hashing.</param>
/// <param name="bufferSize">Initial size of the buffer, which grows as needed.</param>
public sealed class PayloadResponseReader(ChainSpec chain, KeccakBackend backend = KeccakBackend.Auto, int bufferSize = 0)
{
    private const uint BareVersion = 0;
    private const uint EnvelopeVersion = 1;

    private readonly ScratchBuffer _scratch = new(bufferSize);
    private readonly byte[] _header = new byte[BlockHeaderView.SizeMax];
    private int _length;
    private int _headerLength;
    private PayloadVersion _version;
    private bool _isOurFraming;

    /// <summary>The rules that the next read applies.</summary>
    public ChainSpec Chain { get; set; } = chain;

    /// <summary>SSZ of the last block, envelope included; empty when it was not accepted. Valid until the next read.</summary>
    public ReadOnlySpan<byte> Ssz => _scratch.Bytes.AsSpan(0, _length);

    /// <summary>Header of the last block in RLP, which its hash was made from. Valid until the next read.</summary>
    public ReadOnlySpan<byte> Header => _header.AsSpan(0, _length > 0 ? _headerLength : 0);

    /// <summary>Verifies a response.</summary>
    /// <param name="response">All bytes of the stream, starting with the result code.</param>
    /// <param name="number">The requested block number.</param>
    /// <param name="info">The block's metadata, if there is no fault.</param>
    /// <param name="isPlain">True for an uncompressed response from <see cref="PayloadResponse.WritePlainHead"/>.</param>
    /// <remarks>
    /// As in op-node, the payload version derives from the scheduled time of the block number, and both the wire version and the
    /// payload's timestamp must agree with it. This requires any block time changes to be in the <see cref="ChainSpec"/>. Using
    /// only the payload's timestamp would avoid that, but would let a peer choose the rules by which its data is parsed.
    /// </remarks>
    public PayloadFault Read(ReadOnlySpan<byte> response, ulong number, out BlockInfo info, bool isPlain = false)
    {
        _length = 0;
        info = default;

        // Some servers send more than the one byte of a refusal.
        if (response.IsEmpty) return PayloadFault.Empty;
        switch ((ResultCode)response[0])
        {
            case ResultCode.Success: break;
            case ResultCode.NotFound: return PayloadFault.NotFound;
            case ResultCode.InvalidRequest: return PayloadFault.InvalidRequest;
            default: return PayloadFault.ServerError;
        }

        if (response.Length > PayloadByNumber.SizeMax) return PayloadFault.TooLarge;
        if (response.Length < PayloadByNumber.ResponseHeaderSize) return PayloadFault.Truncated;

        _version = Chain.VersionAt(Chain.TimestampOf(number));
        uint wireVersion = BinaryPrimitives.ReadUInt32LittleEndian(response[1..]);
        PayloadFault fault = CheckWireVersion(wireVersion);
        if (fault != PayloadFault.None) return fault;

        int length = response.Length - PayloadByNumber.ResponseHeaderSize;
        bool hasOptionalChunks = false;
        if (isPlain) response[PayloadByNumber.ResponseHeaderSize..].CopyTo(_scratch.Reserve(length));
        else fault = Decompress(response, out length, out hasOptionalChunks);
        if (fault != PayloadFault.None) return fault;

        fault = ReadBlock(_scratch.Bytes.AsSpan(0, length), number, out info);
        if (fault != PayloadFault.None) return IsCutBetweenChunks(fault, length) ? PayloadFault.Truncated : fault;

        _length = length;
        _isOurFraming = !isPlain && !hasOptionalChunks
            && wireVersion == _version.ToWire()
            && response.Length <= PayloadResponse.EncodedSizeMax(length);
        return PayloadFault.None;
    }

    /// <summary>
    /// Checks whether a response that <see cref="Read"/> rejected is a valid block under different chain rules. Discards the last
    /// block.
    /// </summary>
    public ChainRulesMismatch? FindRulesMismatch(ReadOnlySpan<byte> response, ulong number, bool isPlain = false)
    {
        _length = 0;
        if (isPlain) response = PayloadResponse.Pack(response);
        if (response.Length < PayloadByNumber.ResponseHeaderSize) return null;
        byte[] scratch = ReserveFor(response[PayloadByNumber.ResponseHeaderSize..]);
        return ChainRulesMismatchFinder.Find(Chain, response, number, scratch, backend);
    }

    /// <summary>True if the last response held a block and may be kept and served as it is.</summary>
    public bool CanStoreAsIs => _length > 0 && _isOurFraming;

    /// <summary>Returns the last accepted block as an exactly sized response for storing and serving.</summary>
    /// <param name="response">The bytes that were read.</param>
    /// <returns>
    /// The same bytes, or a re-encoding if they contain optional snappy chunks or exceed our maximum encoded size, so that a peer
    /// cannot control what we store and send.
    /// </returns>
    /// <exception cref="InvalidOperationException">The last read did not accept a block.</exception>
    public byte[] ToWire(ReadOnlySpan<byte> response)
    {
        if (_length == 0) throw new InvalidOperationException("No block was accepted.");
        return _isOurFraming ? response.ToArray() : PayloadResponse.Encode(Ssz, _version);
    }

    /// <summary>Writes the last accepted block as a response.</summary>
    /// <param name="target">Room for <see cref="PayloadResponse.EncodedSizeMax"/>.</param>
    /// <returns>Bytes written.</returns>
    /// <exception cref="InvalidOperationException">The last read did not accept a block.</exception>
    public int WriteWire(Span<byte> target)
    {
        if (_length == 0) throw new InvalidOperationException("No block was accepted.");
        return PayloadResponse.Encode(Ssz, _version, target);
    }

    private PayloadFault CheckWireVersion(uint wireVersion) => wireVersion switch
    {
        BareVersion or EnvelopeVersion => wireVersion == _version.ToWire() ? PayloadFault.None : PayloadFault.WrongFork,
        _ => PayloadFault.UnknownVersion,
    };

    private PayloadFault Decompress(ReadOnlySpan<byte> response, out int length, out bool hasOptionalChunks)
    {
        ReadOnlySpan<byte> stream = response[PayloadByNumber.ResponseHeaderSize..];
        SnappyFault fault = SnappyFraming.Decode(stream, _scratch.Bytes, out length, out FramingInfo framing);
        if (fault == SnappyFault.TooLarge) fault = SnappyFraming.Decode(stream, ReserveFor(stream), out length, out framing);
        hasOptionalChunks = framing.HasOptionalChunks;
        return fault switch
        {
            SnappyFault.None => PayloadFault.None,
            SnappyFault.Truncated => PayloadFault.Truncated,
            SnappyFault.TooLarge => PayloadFault.TooLarge,
            _ => PayloadFault.BadSnappy,
        };
    }

    /// <summary>A stream that cannot be measured gets the largest buffer, so that decoding finds its first fault.</summary>
    private byte[] ReserveFor(ReadOnlySpan<byte> stream)
    {
        bool isMeasured = SnappyFraming.Measure(stream, PayloadByNumber.SizeMax, out int length) == SnappyFault.None;
        return _scratch.Reserve(isMeasured ? length : PayloadByNumber.SizeMax);
    }

    private PayloadFault ReadBlock(ReadOnlySpan<byte> ssz, ulong number, out BlockInfo info)
    {
        info = default;
        PayloadFault fault = ExecutionPayloadView.Read(ssz, _version, out ExecutionPayloadView payload);
        if (fault != PayloadFault.None) return fault;
        if (payload.BlockNumber != number) return PayloadFault.WrongNumber;
        if (Chain.VersionAt(payload.Timestamp) != _version) return PayloadFault.WrongFork;
        if (payload.Transactions.ContainsEmpty()) return PayloadFault.EmptyTransaction;

        _headerLength = BlockHeaderView.From(payload, payload.Transactions.ComputeRoot(backend)).Write(_header);
        Hash32 hash = Keccak256.Hash(_header.AsSpan(0, _headerLength));
        if (hash != payload.BlockHash) return PayloadFault.WrongHash;

        info = new BlockInfo(
            number, hash, payload.ParentHash, payload.Timestamp, _version, ssz.Length, payload.Transactions.Count);
        return PayloadFault.None;
    }

    /// <summary>
    /// Detects a stream that was truncated between chunks and so is still valid snappy. op-node and this codec fill every chunk
    /// except the last, so the size reveals such a cut. Only faults that truncation can cause qualify: from version 2 on, the
    /// withdrawals offset fails before the hash does.
    /// </summary>
    private bool IsCutBetweenChunks(PayloadFault fault, int length) => length % SnappyFraming.ChunkContentMax == 0 && fault switch
    {
        PayloadFault.TooShort => true,
        PayloadFault.BadTransactionsOffset or PayloadFault.BadTransactions or PayloadFault.BadWithdrawalsOffset => true,
        PayloadFault.EmptyTransaction or PayloadFault.WrongHash => _version == PayloadVersion.V1,
        _ => false,
    };
}
