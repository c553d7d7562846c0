using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Parses a row of an op-reth table, as printed by <c>db list --json</c>: an array of key and value.</summary>
/// <remarks>
/// <code>
/// HashedAccounts    ["0xADDRESS-HASH", {"nonce": 1, "balance": "0x2", "bytecode_hash": "0x..." or null}]
/// HashedStorages    ["0xADDRESS-HASH", {"key": "0xSLOT-HASH", "value": "0x3"}]
/// Bytecodes         ["0xCODE-HASH", {"LegacyAnalyzed": {"bytecode": "0x...", "original_len": 4, "jump_table": {...}}}]
/// </code>
/// Versions nest code differently, so fields are matched by name regardless of depth. Code is verified against its key.
/// </remarks>
internal sealed class TableRowParser
{
    private int _depth = -1;
    private string _name = "";
    private Hash32? _key;
    private Hash32? _slot;
    private Hash32? _codeHash;
    private UInt256? _value;
    private UInt256? _balance;
    private ulong _nonce;
    private byte[]? _code;
    private int? _codeSize;

    /// <summary>True within a row.</summary>
    public bool IsOpen => _depth >= 0;

    /// <summary>Begins a row.</summary>
    /// <param name="depth">Depth of its list.</param>
    public void Begin(int depth)
    {
        _depth = depth;
        _name = "";
        _key = null;
        _slot = null;
        _codeHash = null;
        _value = null;
        _balance = null;
        _nonce = 0;
        _code = null;
        _codeSize = null;
    }

    /// <summary>Processes one token of a row.</summary>
    /// <returns>An error message, or null.</returns>
    public string? Take(ref Utf8JsonReader token, ICollection<StateDumpItem> items)
    {
        switch (token.TokenType)
        {
            case JsonTokenType.PropertyName:
                _name = token.GetString()!;
                return null;
            case JsonTokenType.String or JsonTokenType.Number:
                if (TakeValue(token.ValueSpan)) return null;
                return _name.Length == 0 ? "The table has an invalid key." : $"The table has an invalid {_name}, key {_key}.";
            case JsonTokenType.EndArray when token.CurrentDepth == _depth:
                _depth = -1;
                return Finish(items);
            default:
                return null;
        }
    }

    private bool TakeValue(ReadOnlySpan<byte> text)
    {
        Hash32 hash;
        UInt256 number;
        if (_key is null)
        {
            bool isKey = DumpText.TryReadHash(text, out hash);
            _key = hash;
            return isKey;
        }

        bool isRead = true;
        switch (_name)
        {
            case "nonce":
                isRead = DumpText.TryReadNumber(text, out number) && number.CompareTo(ulong.MaxValue) <= 0;
                _nonce = number.U0;
                break;
            case "balance":
                isRead = DumpText.TryReadNumber(text, out number);
                _balance = number;
                break;
            case "bytecode_hash":
                isRead = DumpText.TryReadHash(text, out hash);
                _codeHash = hash;
                break;
            case "key":
                isRead = DumpText.TryReadHash(text, out hash);
                _slot = hash;
                break;
            case "value":
                isRead = DumpText.TryReadNumber(text, out number);
                _value = number;
                break;
            case "bytecode" or "raw" or "LegacyRaw":
                isRead = DumpText.TryReadBytes(text, out _code);
                break;
            case "original_len":
                isRead = DumpText.TryReadNumber(text, out number) && number.CompareTo(int.MaxValue) <= 0;
                _codeSize = (int)number.U0;
                break;
        }

        return isRead;
    }

    private string? Finish(ICollection<StateDumpItem> items)
    {
        if (_key is not { } key) return "The table has a row without a key.";
        if (_balance is { } balance)
        {
            items.Add(new StateDumpItem.Account(key, null, _nonce, balance, null, _codeHash, default) { HasSeparateCode = true });
        }
        else if (_slot is { } slot && _value is { } value)
        {
            items.Add(new StateDumpItem.Slot(slot, value) { Owner = key });
        }
        else if (_code is { } code)
        {
            // The code may be zero-padded for the interpreter.
            ReadOnlyMemory<byte> own = code.AsMemory(0, Math.Min(code.Length, _codeSize ?? code.Length));
            if (Keccak256.Hash(own.Span) != key) return $"The table has a code that does not have the hash {key}.";
            items.Add(new StateDumpItem.Bytecode(key, own));
        }
        else
        {
            return $"The table is none of HashedAccounts, HashedStorages and Bytecodes, or has an unknown form: key {key}.";
        }

        return null;
    }
}
