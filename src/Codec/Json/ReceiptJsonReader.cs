using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.Rlp;
using OpSync.Codec.Transactions;

namespace OpSync.Codec.Json;

/// <summary>
/// Converts JSON-RPC results with receipts to the RLP lists that <see cref="ReceiptList.TryRead"/> reads. It takes one token at a
/// time, so the JSON is read once and need not be in memory as a whole.
/// </summary>
/// <remarks>
/// <code>
/// [{"status": ...}, ...]    eth_getBlockReceipts      ─┐
/// {"status": ...}           eth_getTransactionReceipt ─┼─► [type ‖ [status, cumulative gas, bloom, [log, ...], ...], ...]
/// ["0x7ef9...", ...]        debug_getRawReceipts      ─┘
/// </code>
/// Members may come in any order, so a log's data and a receipt's logs are written first, and the fields that precede them are
/// inserted at the end of the object. A missing or invalid bloom filter is written as zeros. Nothing is verified.
/// </remarks>
public sealed class ReceiptJsonReader : IDisposable
{
    private const int TopicsMax = 4;
    private const int ResultOverheadBytes = 64;
    private const byte ListBase = 0xc0;
    private const int NoDepth = -1;

    private readonly InsertionBuffer _rlp = new();   // the current result
    private readonly List<(byte[] Buffer, int Length, string? Error)> _results = [];
    private readonly byte[] _bloom = new byte[LogsBloom.Size];
    private readonly byte[] _address = new byte[Address.Size];
    private readonly byte[] _topics = new byte[TopicsMax * Hash32.Size];
    private int _resultDepth = NoDepth;
    private int _skippedDepth = NoDepth;   // of the unknown member whose content is being skipped
    private long _resultsCapacity;
    private Scope _scope;
    private Member _member;
    private string? _error;
    private ReceiptFields _receipt;
    private LogFields _log;

    private enum Scope
    {
        List,
        Receipt,
        Logs,
        Log,
        Topics,
    }

    private enum Member
    {
        Other,
        Type,
        Status,
        CumulativeGasUsed,
        LogsBloom,
        Logs,
        DepositNonce,
        DepositReceiptVersion,
        BaseFee,
        CommittedPhases,
        Address,
        Topics,
        Data,
    }

    /// <summary>True after a result's first token, until its last one.</summary>
    public bool IsWithinResult => _resultDepth != NoDepth;

    /// <summary>Number of complete results.</summary>
    public int Count => _results.Count;

    /// <summary>Size of all complete lists in bytes.</summary>
    public long Length { get; private set; }

    /// <summary>Allocated memory in bytes.</summary>
    public long Capacity => _rlp.Capacity + _resultsCapacity;

    /// <summary>Returns a result.</summary>
    /// <param name="list">The receipts, valid until this reader is disposed.</param>
    /// <returns>An error message with the field name, or null.</returns>
    public string? GetResult(int index, out ReadOnlyMemory<byte> list)
    {
        list = _results[index].Buffer.AsMemory(0, _results[index].Length);
        return _results[index].Error;
    }

    /// <summary>Takes the current token, which begins a new result unless <see cref="IsWithinResult"/>.</summary>
    public void Add(ref Utf8JsonReader json)
    {
        if (!IsWithinResult) BeginResult(ref json);
        else if (_skippedDepth == json.CurrentDepth) _skippedDepth = NoDepth;
        else if (_skippedDepth == NoDepth && _error is null) AddToScope(ref json);
        if (json.CurrentDepth == _resultDepth && !IsStart(json.TokenType)) EndResult();
    }

    /// <summary>Releases the results.</summary>
    public void Dispose()
    {
        foreach ((byte[] buffer, _, _) in _results) BufferPool.Return(buffer);
        _results.Clear();
        _rlp.Dispose();
    }

    private void BeginResult(ref Utf8JsonReader json)
    {
        _resultDepth = json.CurrentDepth;
        _rlp.Length = 0;
        _scope = Scope.List;
        _error = IsStart(json.TokenType) ? null : "expected an array";
        if (json.TokenType == JsonTokenType.StartObject) BeginReceipt();
    }

    private void EndResult()
    {
        if (_error is not null) _rlp.Length = 0;
        int length = RlpWriter.HeaderSize(_rlp.Length) + _rlp.Length;
        byte[] list = BufferPool.Rent(length);
        RlpWriter writer = new(list);
        writer.WriteListHeader(_rlp.Length);
        writer.WriteRaw(_rlp.Written.Span);
        _results.Add((list, length, _error));
        Length += length;
        _resultsCapacity += list.Length + ResultOverheadBytes;
        _resultDepth = NoDepth;
    }

    private void AddToScope(ref Utf8JsonReader json)
    {
        switch (_scope)
        {
            case Scope.List:
                AddToList(ref json);
                break;
            case Scope.Receipt:
                if (json.TokenType == JsonTokenType.PropertyName) _member = FindReceiptMember(json.ValueSpan);
                else if (json.TokenType == JsonTokenType.EndObject) EndReceipt();
                else AddReceiptValue(ref json);
                break;
            case Scope.Logs:
                if (json.TokenType == JsonTokenType.StartObject) BeginLog();
                else if (json.TokenType == JsonTokenType.EndArray) _scope = Scope.Receipt;
                else _error = "logs: an item is not an object";
                break;
            case Scope.Log:
                if (json.TokenType == JsonTokenType.PropertyName) _member = FindLogMember(json.ValueSpan);
                else if (json.TokenType == JsonTokenType.EndObject) EndLog();
                else AddLogValue(ref json);
                break;
            case Scope.Topics:
                AddTopic(ref json);
                break;
        }
    }

    private void AddToList(ref Utf8JsonReader json)
    {
        int start = _rlp.Length;
        if (json.TokenType == JsonTokenType.EndArray) return;
        if (json.TokenType == JsonTokenType.StartObject) BeginReceipt();
        else if (TryAppendData(ref json) && _rlp.Length > start) WrapIfTyped(start);
        else _error = "a receipt is neither an object nor hex data";
    }

    private void BeginReceipt()
    {
        _scope = Scope.Receipt;
        _receipt = new ReceiptFields { Start = _rlp.Length };
    }

    private void AddReceiptValue(ref Utf8JsonReader json)
    {
        switch (_member)
        {
            case Member.Type:
                _receipt.Type = ReadQuantity(ref json, "type")?.U0;
                break;
            case Member.Status:
                _receipt.Status = ReadQuantity(ref json, "status")?.U0;
                break;
            case Member.CumulativeGasUsed:
                _receipt.Gas = ReadQuantity(ref json, "cumulativeGasUsed")?.U0;
                break;
            case Member.DepositNonce:
                _receipt.Nonce = ReadQuantity(ref json, "depositNonce")?.U0;
                break;
            case Member.DepositReceiptVersion:
                _receipt.Version = ReadQuantity(ref json, "depositReceiptVersion")?.U0;
                break;
            case Member.CommittedPhases:
                _receipt.Phases = ReadQuantity(ref json, "committedPhases")?.U0;
                break;
            case Member.BaseFee:
                _receipt.BaseFee = ReadQuantity(ref json, "baseFee", HexFields.UInt256Digits);
                break;
            case Member.LogsBloom:
                _receipt.HasBloom = TryDecode(ref json, _bloom);
                SkipContent(ref json);
                break;
            case Member.Logs when json.TokenType == JsonTokenType.StartArray:
                _scope = Scope.Logs;
                _rlp.Length = _receipt.Start;   // of duplicate members, the last one counts
                _receipt.HasLogs = true;
                break;
            case Member.Logs:
                _error = "logs: not an array";
                break;
            default:
                SkipContent(ref json);
                break;
        }
    }

    private void EndReceipt()
    {
        _scope = Scope.List;
        _error = _receipt switch
        {
            { Status: null } => "status: missing",
            { Gas: null } => "cumulativeGasUsed: missing",
            { HasLogs: false } => "logs: missing",
            { Type: > ReceiptList.TypeMax } or { Status: > 1 } => "type or status: invalid for a receipt",
            _ => null,
        };
        if (_error is not null) return;

        Receipt receipt = new((byte)(_receipt.Type ?? 0), _receipt.Status == 1, _receipt.Gas!.Value, default);
        receipt = receipt.Type switch
        {
            (byte)TransactionType.Deposit => receipt with { DepositNonce = _receipt.Nonce, DepositVersion = _receipt.Version },
            (byte)TransactionType.FeeCurrency => receipt with { BaseFee = _receipt.BaseFee },
            Receipt.PhasedType => receipt with { CommittedPhases = _receipt.Phases },
            _ => receipt,
        };
        if (!_receipt.HasBloom) Array.Clear(_bloom);
        int logsSize = _rlp.Length - _receipt.Start;
        Span<byte> extra = ReceiptList.WriteExtraFields(receipt, stackalloc byte[ReceiptList.ExtraFieldsMax]);
        Span<byte> head = ReceiptList.WriteHead(receipt, _bloom, logsSize, extra.Length, stackalloc byte[ReceiptList.HeadMax]);
        extra.CopyTo(_rlp.Append(extra.Length));
        _rlp.Insert(_receipt.Start, head);
        WrapIfTyped(_receipt.Start);
    }

    /// <summary>A legacy receipt is a list, and a typed one is wrapped in a string (EIP-2718).</summary>
    private void WrapIfTyped(int start)
    {
        if (_rlp.Written.Span[start] < ListBase) _rlp.WrapInString(start);
    }

    private void BeginLog()
    {
        _scope = Scope.Log;
        _log = new LogFields { Start = _rlp.Length };
    }

    private void AddLogValue(ref Utf8JsonReader json)
    {
        switch (_member)
        {
            case Member.Address:
                _log.HasAddress = true;
                if (!TryDecode(ref json, _address)) _error = "logs: address: not 0x and 20 bytes in hex";
                break;
            case Member.Topics:
                _scope = Scope.Topics;
                _log.HasTopics = true;
                _log.TopicCount = 0;
                if (json.TokenType != JsonTokenType.StartArray) _error = "logs: topics: not an array";
                break;
            case Member.Data:
                _rlp.Length = _log.Start;
                _log.HasData = true;
                if (TryAppendData(ref json)) _rlp.WrapInString(_log.Start);
                else _error = "logs: data: not 0x and bytes in hex";
                break;
            default:
                SkipContent(ref json);
                break;
        }
    }

    private void AddTopic(ref Utf8JsonReader json)
    {
        if (json.TokenType == JsonTokenType.EndArray) _scope = Scope.Log;
        else if (_log.TopicCount == TopicsMax) _error = "logs: topics: more than 4 items";
        else if (TryDecode(ref json, TopicAt(_log.TopicCount))) _log.TopicCount++;
        else _error = "logs: topics: not 0x and 32 bytes in hex";
    }

    private void EndLog()
    {
        _scope = Scope.Logs;
        if (_log is not { HasAddress: true, HasTopics: true, HasData: true })
        {
            _error = "logs: address, topics or data: missing";
            return;
        }

        int topicsSize = _log.TopicCount * (1 + Hash32.Size);
        int dataSize = _rlp.Length - _log.Start;
        Span<byte> head = stackalloc byte[(2 * RlpWriter.HeaderSizeMax) + 1 + Address.Size + (TopicsMax * (1 + Hash32.Size))];
        RlpWriter writer = new(head);
        writer.WriteListHeader(1 + Address.Size + RlpWriter.HeaderSize(topicsSize) + topicsSize + dataSize);
        writer.WriteString(_address);
        writer.WriteListHeader(topicsSize);
        for (int i = 0; i < _log.TopicCount; i++) writer.WriteString(TopicAt(i));
        _rlp.Insert(_log.Start, head[..writer.Written]);
    }

    private Span<byte> TopicAt(int index) => _topics.AsSpan(index * Hash32.Size, Hash32.Size);

    private void SkipContent(ref Utf8JsonReader json)
    {
        if (IsStart(json.TokenType)) _skippedDepth = json.CurrentDepth;
    }

    /// <returns>Null for a JSON null, and after an error.</returns>
    private UInt256? ReadQuantity(ref Utf8JsonReader json, string name, int digitsMax = HexFields.UInt64Digits)
    {
        if (json.TokenType == JsonTokenType.Null) return null;
        if (TryGetDigits(ref json, out ReadOnlySpan<byte> digits) && HexFields.ParseQuantity(digits, digitsMax) is { } number)
            return number;
        _error = $"{name}: not 0x and a number of 1 to {digitsMax} hex digits";
        return null;
    }

    private bool TryAppendData(ref Utf8JsonReader json) =>
        TryGetDigits(ref json, out ReadOnlySpan<byte> digits) && HexFields.TryDecode(digits, _rlp.Append(digits.Length / 2));

    private static bool TryDecode(ref Utf8JsonReader json, Span<byte> target) =>
        TryGetDigits(ref json, out ReadOnlySpan<byte> digits) && HexFields.TryDecode(digits, target);

    /// <summary>Escapes are not hex digits, so no unescaping is needed.</summary>
    private static bool TryGetDigits(ref Utf8JsonReader json, out ReadOnlySpan<byte> digits)
    {
        bool isHex = json is { TokenType: JsonTokenType.String, ValueSpan: [(byte)'0', (byte)'x' or (byte)'X', ..] };
        digits = isHex ? json.ValueSpan[2..] : default;
        return isHex;
    }

    private static bool IsStart(JsonTokenType token) => token is JsonTokenType.StartObject or JsonTokenType.StartArray;

    private static Member FindReceiptMember(ReadOnlySpan<byte> name) => name switch
    {
        _ when name.SequenceEqual("type"u8) => Member.Type,
        _ when name.SequenceEqual("status"u8) => Member.Status,
        _ when name.SequenceEqual("cumulativeGasUsed"u8) => Member.CumulativeGasUsed,
        _ when name.SequenceEqual("logsBloom"u8) => Member.LogsBloom,
        _ when name.SequenceEqual("logs"u8) => Member.Logs,
        _ when name.SequenceEqual("depositNonce"u8) => Member.DepositNonce,
        _ when name.SequenceEqual("depositReceiptVersion"u8) => Member.DepositReceiptVersion,
        _ when name.SequenceEqual("baseFee"u8) => Member.BaseFee,
        _ when name.SequenceEqual("committedPhases"u8) => Member.CommittedPhases,
        _ => Member.Other,
    };

    private static Member FindLogMember(ReadOnlySpan<byte> name) => name switch
    {
        _ when name.SequenceEqual("address"u8) => Member.Address,
        _ when name.SequenceEqual("topics"u8) => Member.Topics,
        _ when name.SequenceEqual("data"u8) => Member.Data,
        _ => Member.Other,
    };

    /// <summary>The members of the current receipt that have been read.</summary>
    private struct ReceiptFields
    {
        public int Start;
        public ulong? Type;
        public ulong? Status;
        public ulong? Gas;
        public ulong? Nonce;
        public ulong? Version;
        public ulong? Phases;
        public UInt256? BaseFee;
        public bool HasBloom;
        public bool HasLogs;
    }

    /// <summary>The members of the current log that have been read.</summary>
    private struct LogFields
    {
        public int Start;
        public int TopicCount;
        public bool HasAddress;
        public bool HasTopics;
        public bool HasData;
    }
}
