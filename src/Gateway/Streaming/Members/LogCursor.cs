using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Streaming.Members;

/// <summary>A position among the logs of a block. Unlike a <see cref="LogReader"/>, it can be kept across a flush.</summary>
internal sealed class LogCursor
{
    private readonly Receipt[] _receipts;
    private readonly LogJsonWriter _writer;
    private int _offset;   // within the logs of the current receipt
    private int _logIndex;

    public LogCursor(ExecutionPayloadView payload, Receipt[] receipts)
    {
        _receipts = receipts;
        _writer = new LogJsonWriter(payload);
    }

    public BlockId Block => _writer.Block;

    /// <summary>The index of the current receipt; their number after the last one.</summary>
    public int ReceiptIndex { get; private set; }

    /// <summary>Returns the hash of the current receipt's transaction.</summary>
    public Hash32 HashTransaction(ExecutionPayloadView payload) => _writer.HashOf(payload, ReceiptIndex);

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
            _writer.Write(json, payload, log, ReceiptIndex, logIndex);
            return true;
        }

        ReceiptIndex++;
        _offset = 0;
        return false;
    }
}
