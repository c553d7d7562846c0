using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;

namespace OpSync.Codec.Json;

/// <summary>Writes the logs of one block in op-geth's format for <c>eth_getLogs</c>. Not thread-safe.</summary>
/// <remarks>Half of a log's JSON describes its block and its transaction, so those members are formatted only once.</remarks>
public sealed class LogJsonWriter
{
    /// <summary>Maximum size of the members that describe a block and a transaction.</summary>
    private const int SharedBytesMax = 384;

    /// <summary>Maximum size of a log without those members and its data.</summary>
    private const int OwnBytesMax = 400;

    private readonly ulong _timestamp;
    private readonly ulong? _timestampMs;
    private int? _firstHashed;
    private Hash32[]? _transactions;
    private byte[]? _ofBlock;
    private byte[]? _shared;
    private int _sharedLength;
    private int _sharedIndex = -1;   // the transaction that the shared members describe

    /// <param name="payload">The block, which is passed again to each call.</param>
    public LogJsonWriter(ExecutionPayloadView payload)
    {
        Block = new BlockId(payload.BlockNumber, payload.BlockHash);
        _timestamp = payload.Timestamp;
        _timestampMs = TimeDeposit.TimeOf(payload);
    }

    /// <summary>The block whose logs are written.</summary>
    public BlockId Block { get; }

    /// <summary>Returns the hash of a transaction. Once a second one is needed, all are hashed as one batch.</summary>
    public Hash32 HashOf(ExecutionPayloadView payload, int index) => (_firstHashed ??= index) == index
        ? Keccak256.Hash(payload.Transactions[index])
        : (_transactions ??= payload.Transactions.ComputeHashes())[index];

    /// <summary>Writes a log.</summary>
    /// <param name="index">Index of the transaction in the block.</param>
    /// <param name="logIndex">Index of the log in the block.</param>
    public void Write(Utf8JsonWriter writer, ExecutionPayloadView payload, LogView log, int index, int logIndex)
    {
        if (index != _sharedIndex) FormatShared(HashOf(payload, index), index);
        byte[] rented = BufferPool.Rent(OwnBytesMax + _sharedLength + (2 * log.Data.Length));
        Text text = new(rented);
        text.Add("{\"address\":"u8);
        text.AddData(log.Address);
        text.Add(",\"topics\":["u8);
        for (int i = 0; i < log.TopicCount; i++)
        {
            if (i > 0) text.Add(","u8);
            text.AddData(log.Topic(i));
        }

        text.Add("],\"data\":"u8);
        text.AddData(log.Data);
        text.Add(_shared.AsSpan(0, _sharedLength));
        text.Add(",\"logIndex\":"u8);
        text.AddQuantity((ulong)logIndex);
        text.Add(",\"removed\":false}"u8);
        writer.WriteRawValue(text.Written, skipInputValidation: true);
        BufferPool.Return(rented);
    }

    private void FormatShared(Hash32 transaction, int index)
    {
        Text text = new(_shared ??= new byte[SharedBytesMax]);
        text.Add(",\"blockNumber\":"u8);
        text.AddQuantity(Block.Number);
        text.Add(",\"transactionHash\":"u8);
        text.AddData(transaction.Bytes);
        text.Add(",\"transactionIndex\":"u8);
        text.AddQuantity((ulong)index);
        text.Add(_ofBlock ??= FormatBlock());
        _sharedLength = text.Written.Length;
        _sharedIndex = index;
    }

    private byte[] FormatBlock()
    {
        Hash32 hash = Block.Hash;
        Text text = new(stackalloc byte[SharedBytesMax]);
        text.Add(",\"blockHash\":"u8);
        text.AddData(hash.Bytes);
        text.Add(",\"blockTimestamp\":"u8);
        text.AddQuantity(_timestamp);
        if (_timestampMs is { } milliseconds)
        {
            text.Add(",\"blockTimestampMs\":"u8);
            text.AddQuantity(milliseconds);
        }

        return text.Written.ToArray();
    }

    /// <summary>Appends JSON to a span that must be large enough. Hex strings need no escaping.</summary>
    private ref struct Text(Span<byte> target)
    {
        private readonly Span<byte> _target = target;
        private int _length;

        public readonly ReadOnlySpan<byte> Written => _target[.._length];

        public void Add(scoped ReadOnlySpan<byte> json)
        {
            json.CopyTo(_target[_length..]);
            _length += json.Length;
        }

        public void AddData(scoped ReadOnlySpan<byte> bytes)
        {
            Add("\"0x"u8);
            Convert.TryToHexStringLower(bytes, _target[_length..], out int digits);
            _length += digits;
            Add("\""u8);
        }

        public void AddQuantity(ulong value)
        {
            Add("\"0x"u8);
            value.TryFormat(_target[_length..], out int digits, "x", CultureInfo.InvariantCulture);
            _length += digits;
            Add("\""u8);
        }
    }
}
