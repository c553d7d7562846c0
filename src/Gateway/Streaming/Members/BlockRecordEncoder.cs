using System.Buffers;
using System.Diagnostics;
using System.Text.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming.Members;

/// <summary>Writes a block record with transactions, receipts or logs in parts, because it can have 50 MB of JSON.</summary>
/// <remarks>It decodes the block once, into its own buffer, so it does not need the block's page after its creation.</remarks>
internal sealed class BlockRecordEncoder : IDisposable
{
    /// <summary>A part ends after the item with which it exceeds this size.</summary>
    public const int PartBytes = 64 << 10;

    private readonly IBufferWriter<byte> _target;
    private readonly Utf8JsonWriter _json;
    private readonly BlockId _block;
    private readonly PayloadVersion _version;
    private readonly byte[] _ssz;
    private readonly int _sszLength;
    private readonly Queue<IRecordMember> _members = [];
    private bool _isWithinMember;

    /// <summary>Writes the record up to the end of its member <c>block</c>.</summary>
    public BlockRecordEncoder(
        IBufferWriter<byte> target, ChainSpec chain, ServedBlock block, BlockFormat format, StreamIncludes includes,
        SenderCache senders)
    {
        _target = target;
        _block = block.Block;
        _version = chain.VersionAt(block.Timestamp);
        _sszLength = StoredPayloads.Measure(block);
        _ssz = ArrayPool<byte>.Shared.Rent(_sszLength);
        StoredPayloads.Unpack(block, _ssz.AsSpan(0, _sszLength));
        ExecutionPayloadView payload = Payload;

        Receipt[] receipts = includes.NeedsReceipts ? ReadReceipts(block, payload, includes) : [];
        if (includes.HasTransactions)
            _members.Enqueue(new TransactionsMember(includes.HasReceipts ? receipts : null, senders.Of(payload)));
        if (includes.HasReceipts) _members.Enqueue(new ReceiptsMember(payload, chain, receipts, senders.Of(payload)));
        if (includes.Logs is { } filter) _members.Enqueue(new LogsMember(payload, receipts, filter));
        RecoversSenders = NeedsSenders(includes);

        _json = new Utf8JsonWriter(target);
        _json.WriteStartObject();
        _json.WriteString("type"u8, "block"u8);
        _json.WritePropertyName("block"u8);
        BlockFormatWriter.WriteJson(_json, payload, block, format);
        _json.Flush();
    }

    /// <summary>True if a part can take milliseconds of CPU time.</summary>
    public bool RecoversSenders { get; }

    private ExecutionPayloadView Payload => StoredPayloads.View(_ssz.AsSpan(0, _sszLength), _version, _block);

    private long Length => _json.BytesCommitted + _json.BytesPending;

    /// <summary>Returns true if a record has the sender of every transaction.</summary>
    public static bool NeedsSenders(StreamIncludes includes) => includes.HasTransactions || includes.HasReceipts;

    /// <summary>Returns the memory that an encoder holds while its caller does not read.</summary>
    public static long HeldBytes(ServedBlock block) => StoredPayloads.Measure(block) + (block.Receipts?.Length ?? 0) + PartBytes;

    /// <returns>True if the record is complete.</returns>
    public bool WritePart()
    {
        ExecutionPayloadView payload = Payload;
        long end = Length + PartBytes;
        while (Length < end && _members.TryPeek(out IRecordMember? member))
        {
            if (!_isWithinMember) _json.WriteStartArray(member.Name);
            _isWithinMember = member.TryWriteNext(_json, payload);
            if (_isWithinMember) continue;
            _json.WriteEndArray();
            _members.Dequeue();
        }

        bool isComplete = _members.Count == 0;
        if (isComplete) _json.WriteEndObject();
        _json.Flush();
        if (isComplete) _target.Write("\n"u8);
        return isComplete;
    }

    public void Dispose()
    {
        _json.Dispose();
        ArrayPool<byte>.Shared.Return(_ssz);
    }

    /// <summary>Decodes a block's receipts, without the fields that its receipts root does not cover.</summary>
    private static Receipt[] ReadReceipts(ServedBlock block, ExecutionPayloadView payload, StreamIncludes includes)
    {
        if (block.Receipts is null || !ReceiptList.TryRead(block.Receipts, out Receipt[]? receipts))
            throw new UnreachableException($"Block {block.Block} must not be sent without its receipts.");
        bool isRuledOut = !includes.HasReceipts && !includes.Logs!.MayMatch(payload.LogsBloom);
        if (receipts.Length != payload.Transactions.Count && !isRuledOut)
        {
            throw new InvalidDataException(
                $"Block {block.Block} has {payload.Transactions.Count} transactions, but {receipts.Length} receipts.");
        }

        // The root covers a deposit's nonce only from Canyon on, together with the receipt's version.
        foreach (ref Receipt receipt in receipts.AsSpan())
        {
            if (payload.Version < PayloadVersion.V2 || receipt.DepositVersion is null)
                receipt = receipt with { DepositNonce = null, DepositVersion = null };
        }

        return receipts;
    }
}
