using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Receipts;
using OpSync.Codec.Transactions;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Streaming.Members;

/// <summary>An array in a block record, which is written in small steps.</summary>
internal interface IRecordMember
{
    string Name { get; }

    /// <summary>Writes at most one transaction, one log, or the fields of one receipt.</summary>
    /// <returns>False if all items have already been written.</returns>
    bool TryWriteNext(Utf8JsonWriter json, ExecutionPayloadView payload);
}

/// <summary>Transactions, as in <c>eth_getBlockByNumber</c>.</summary>
/// <param name="receipts">Supply the nonces of deposits; null to omit those.</param>
internal sealed class TransactionsMember(Receipt[]? receipts, BlockSenders senders) : IRecordMember
{
    private int _next;

    public string Name => "transactions";

    public bool TryWriteNext(Utf8JsonWriter json, ExecutionPayloadView payload)
    {
        if (_next == payload.Transactions.Count) return false;
        BlockJson.WriteTransaction(json, payload, _next++, receipts, senders);
        return true;
    }
}

/// <summary>Receipts, as in <c>eth_getBlockReceipts</c>.</summary>
internal sealed class ReceiptsMember : IRecordMember
{
    private readonly ReceiptJson.BlockContext _context;
    private readonly Receipt[] _receipts;
    private readonly LogCursor _logs;
    private bool _isWithinReceipt;

    public ReceiptsMember(ExecutionPayloadView payload, ChainSpec chain, Receipt[] receipts, BlockSenders senders)
    {
        _context = ReceiptJson.BlockContext.Of(payload, chain, senders);
        _receipts = receipts;
        _logs = new LogCursor(payload, receipts);
    }

    public string Name => "receipts";

    public bool TryWriteNext(Utf8JsonWriter json, ExecutionPayloadView payload)
    {
        int index = _logs.ReceiptIndex;
        if (index == _receipts.Length) return false;
        if (!_isWithinReceipt)
        {
            ulong gasBefore = index == 0 ? 0 : _receipts[index - 1].CumulativeGasUsed;
            ReceiptJson.WriteStart(json, _logs.Block, _receipts[index], _logs.HashTransaction(payload), index, gasBefore);
        }

        _isWithinReceipt = _logs.TryWriteNext(json, payload, filter: null);
        if (!_isWithinReceipt) ReceiptJson.WriteEnd(json, payload, _receipts[index], index, _context);
        return true;
    }
}

/// <summary>Logs, as in <c>eth_getLogs</c>.</summary>
internal sealed class LogsMember : IRecordMember
{
    private readonly LogCursor _logs;
    private readonly LogFilter _filter;
    private readonly int _receiptCount;

    public LogsMember(ExecutionPayloadView payload, Receipt[] receipts, LogFilter filter)
    {
        _logs = new LogCursor(payload, receipts);
        _filter = filter;
        _receiptCount = receipts.Length;
    }

    public string Name => "logs";

    public bool TryWriteNext(Utf8JsonWriter json, ExecutionPayloadView payload)
    {
        if (_logs.ReceiptIndex == _receiptCount) return false;
        _logs.TryWriteNext(json, payload, _filter);
        return true;
    }
}
