using System.Buffers;
using System.Buffers.Binary;
using System.Text.Json;
using OpSync.Codec.Archive;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Snappy;
using OpSync.Gateway.Json;
using OpSync.Gateway.Payloads;

namespace OpSync.Gateway.Streaming;

/// <summary>Writes stored blocks in the formats of <see cref="BlockFormat"/>.</summary>
internal static class BlockFormatWriter
{
    /// <summary>Size of a record header in an SSZ stream: height (8 bytes) and length (4 bytes), little-endian.</summary>
    public const int SszRecordSize = 12;

    /// <summary>Returns the maximum memory needed to encode a block in a format, including intermediate data.</summary>
    public static long SentBytesMax(ServedBlock block, BlockFormat format) => format switch
    {
        BlockFormat.Wire => block.Wire.Length,
        BlockFormat.Ssz => StoredPayloads.Measure(block),
        BlockFormat.Header => StoredPayloads.Measure(block) + (8 << 10),
        _ => 3L * StoredPayloads.Measure(block) + (8 << 10),   // the SSZ plus two hex digits per byte
    };

    public static void Write(IBufferWriter<byte> target, ChainSpec chain, ServedBlock block, BlockFormat format)
    {
        if (format == BlockFormat.Wire)
        {
            target.Write(block.Wire.Span);
            return;
        }

        if (format != BlockFormat.Ssz)
        {
            WriteJson(target, chain, block, format);
            return;
        }

        int length = StoredPayloads.Measure(block);
        StoredPayloads.Unpack(block, target.GetSpan(length)[..length]);
        target.Advance(length);
    }

    public static void WriteRecord(IBufferWriter<byte> target, ChainSpec chain, ServedBlock block, BlockFormat format)
    {
        switch (format)
        {
            case BlockFormat.Wire:
                new ArchiveRecord(block.Block.Number, block.Signature is not null, block.Wire.Length)
                    .Write(target.GetSpan(ArchiveRecord.Size)[..ArchiveRecord.Size]);
                target.Advance(ArchiveRecord.Size);
                if (block.Signature is { } signature) target.Write(signature);
                target.Write(block.Wire.Span);
                break;
            case BlockFormat.Ssz:
                int length = StoredPayloads.Measure(block);
                Span<byte> record = target.GetSpan(SszRecordSize + length)[..(SszRecordSize + length)];
                BinaryPrimitives.WriteUInt64LittleEndian(record, block.Block.Number);
                BinaryPrimitives.WriteInt32LittleEndian(record[8..], length);
                StoredPayloads.Unpack(block, record[SszRecordSize..]);
                target.Advance(record.Length);
                break;
            default:
                WriteJson(target, chain, block, format);
                target.Write("\n"u8);
                break;
        }
    }

    /// <summary>Writes a decoded block in the format <c>json</c> or <c>header</c>.</summary>
    public static void WriteJson(Utf8JsonWriter json, ExecutionPayloadView payload, ServedBlock block, BlockFormat format)
    {
        if (format != BlockFormat.Header)
        {
            PayloadJson.WriteEnvelope(json, payload);
            return;
        }

        Hash32 root = StoredHeaders.FindTransactionsRoot(block.Header) ?? payload.Transactions.ComputeRoot();
        HeaderJson header = HeaderOf(payload, block, root, payload.Transactions.Count);
        JsonSerializer.Serialize(json, header, GatewayJson.Default.HeaderJson);
    }

    private static void WriteJson(IBufferWriter<byte> target, ChainSpec chain, ServedBlock block, BlockFormat format)
    {
        using Utf8JsonWriter json = new(target);
        if (format == BlockFormat.Header && ReadHeaderAlone(chain, block) is { } header)
        {
            JsonSerializer.Serialize(json, header, GatewayJson.Default.HeaderJson);
            return;
        }

        StoredPayloads.Read(chain, block, payload =>
        {
            WriteJson(json, payload, block, format);
            return true;
        });
    }

    /// <summary>Returns null if the block's transactions must be decompressed, because it has no stored header.</summary>
    private static HeaderJson? ReadHeaderAlone(ChainSpec chain, ServedBlock block)
    {
        if (StoredHeaders.FindTransactionsRoot(block.Header) is not { } root) return null;
        using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(SnappyFraming.ChunkContentMax);
        bool isRead = PayloadResponse.TryUnpackStart(
            block.Wire.Span, chain.VersionAt(block.Timestamp), buffer.Memory.Span, out ExecutionPayloadView start, out int count);
        return isRead ? HeaderOf(start, block, root, count) : null;
    }

    private static HeaderJson HeaderOf(ExecutionPayloadView view, ServedBlock block, Hash32 root, int transactions)
    {
        Span<byte> rlp = stackalloc byte[BlockHeaderView.SizeMax];
        int written = BlockHeaderView.From(view, root).Write(rlp);
        return new HeaderJson
        {
            Number = block.Block.Number,
            Hash = block.Block.Hash.ToString(),
            ParentHash = block.ParentHash.ToString(),
            Timestamp = block.Timestamp,
            StateRoot = view.StateRoot.ToString(),
            ReceiptsRoot = view.ReceiptsRoot.ToString(),
            TransactionsRoot = root.ToString(),
            FeeRecipient = view.FeeRecipient.ToString(),
            PrevRandao = view.PrevRandao.ToString(),
            GasLimit = view.GasLimit,
            GasUsed = view.GasUsed,
            BaseFeePerGas = HexJson.Quantity(view.BaseFeePerGas),
            ExtraData = Hex.Encode(view.ExtraData),
            TransactionCount = transactions,
            Size = StoredPayloads.Measure(block),
            Rlp = Hex.Encode(rlp[..written]),
            Signature = block.Signature is { } signature ? Hex.Encode(signature) : null,
        };
    }
}
