using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Streaming.Members;

/// <summary>A position among the logs of a block. Unlike a <see cref="LogReader"/>, it can be kept across a flush.</summary>
internal sealed class LogCursor
{
    private readonly Receipt[] _receipts;
    private readonly ulong _timestamp;
    private readonly ulong? _timestampMs;
    private int _offset;   // within the logs of the current receipt
    private int _logIndex;
    private Hash32? _transaction;

    public LogCursor(ExecutionPayloadView payload, Receipt[] receipts)
    {
        _receipts = receipts;
        _timestamp = payload.Timestamp;
        _timestampMs = TimeDeposit.TimeOf(payload);
        Block = new BlockId(payload.BlockNumber, payload.BlockHash);
    }

    public BlockId Block { get; }

    /// <summary>The index of the current receipt; their number after the last one.</summary>
    public int ReceiptIndex { get; private set; }

    /// <summary>Returns the hash of the current receipt's transaction, which is computed only if it is needed.</summary>
    public Hash32 HashTransaction(ExecutionPayloadView payload) =>
        _transaction ??= Keccak256.Hash(payload.Transactions[ReceiptIndex]);

    /// <summary>Writes the current receipt's next matching log. If it has none, moves to the next receipt.</summary>
    /// <param name="filter">Null to match all logs.</param>
    /// <returns>True if a log was written.</returns>
    public bool TryWriteNext(Utf8JsonWriter json, ExecutionPayloadView payload, LogFilter? filter)
    {
        ReadOnlySpan<byte> logs = _receipts[ReceiptIndex].Logs.Span;
        LogReader reader = new(logs[_offset..]);
        while (reader.TryRead(out LogView log))
        {
            int logIndex = _logIndex++;
            if (filter is not null && !filter.Matches(log)) continue;
            _offset = logs.Length - reader.Remaining;
            ReceiptJson.WriteLog(json, log, Block, _timestamp, _timestampMs, HashTransaction(payload), ReceiptIndex, logIndex);
            return true;
        }

        ReceiptIndex++;
        _offset = 0;
        _transaction = null;
        return false;
    }
}
