using System.Text.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Parses the JSON tokens of a state dump one at a time. See <see cref="StateDumpReader"/>.</summary>
internal sealed class StateDumpParser
{
    private readonly TableRowParser _row = new();
    private ParserState _state;
    private ParserState _storageOf;
    private Field _field;
    private int _skipTo = -1;
    private Hash32 _slot;
    private Hash32? _slotPreimage;
    private UInt256? _slotValue;
    private bool _isSlotValue;
    private Draft _draft;
    private Hash32? _stateRoot;

    private enum ParserState
    {
        /// <summary>Between the lines.</summary>
        Outside,

        /// <summary>In the object of a line: an account, a root, or something that has accounts.</summary>
        Line,

        /// <summary>In the map of accounts by address.</summary>
        Accounts,

        /// <summary>In an account of that map.</summary>
        Account,

        /// <summary>Among the slots of an account.</summary>
        Storage,

        /// <summary>In a slot that has its storage key beside its value, as <c>debug_storageRangeAt</c> gives it.</summary>
        Slot,
    }

    private enum Field
    {
        Unknown,
        Accounts,
        Root,
        Balance,
        Nonce,
        CodeHash,
        Code,
        Storage,
        HashedStorage,
        Address,
        Key,
    }

    /// <summary>True once there was an account, or a row of a table.</summary>
    public bool HasAccounts { get; private set; }

    /// <summary>
    /// True for <c>geth snapshot dump</c> output, where each slot has its hashed key and its RLP-encoded value.
    /// </summary>
    public bool IsSnapshot { get; set; }

    /// <summary>Human-readable description of the current account; empty if not yet known.</summary>
    public string Position => _draft switch
    {
        { Address: { } address } => $", account {address}",
        { Key: { } key } => $", account with the key {key}",
        _ => "",
    };

    /// <summary>True if the current object may hold the fields of an account.</summary>
    private bool IsInAccount => _state is ParserState.Line or ParserState.Account;

    private bool IsInUnknownField => IsInAccount && _field == Field.Unknown;

    /// <summary>Processes one token.</summary>
    /// <returns>An error message, or null.</returns>
    public string? Take(ref Utf8JsonReader token, ICollection<StateDumpItem> items)
    {
        if (_skipTo >= 0)
        {
            bool isEnd = token.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray;
            if (isEnd && token.CurrentDepth == _skipTo) _skipTo = -1;
            return null;
        }

        if (_row.IsOpen) return _row.Take(ref token, items);
        switch (token.TokenType)
        {
            case JsonTokenType.PropertyName:
                return TakeName(ref token);
            case JsonTokenType.StartObject:
                return Enter(token.CurrentDepth);
            case JsonTokenType.EndObject:
                return Leave(items);
            case JsonTokenType.StartArray when _state == ParserState.Outside && token.CurrentDepth > 0:
                _row.Begin(token.CurrentDepth);
                HasAccounts = true;
                return null;
            case JsonTokenType.StartArray or JsonTokenType.EndArray when _state == ParserState.Outside:
                return null;   // jq makes one list of all lines
            case JsonTokenType.StartArray when IsInUnknownField:
                _skipTo = token.CurrentDepth;
                return null;
            case JsonTokenType.Null when IsInAccount || (_state == ParserState.Slot && !_isSlotValue):
                return null;
            case JsonTokenType.String or JsonTokenType.Number:
                return TakeValue(token.ValueSpan, items) ? null : $"The dump has an invalid {Name}{Position}.";
            default:
                return IsInUnknownField ? null : $"The dump has an invalid {Name}{Position}.";
        }
    }

    private bool IsSnapshotSlot => IsSnapshot && _field == Field.Storage && _storageOf == ParserState.Line;

    private string Name => _state switch
    {
        ParserState.Outside => "line",
        ParserState.Accounts => "account",
        ParserState.Storage or ParserState.Slot => "storage",
        _ => _field.ToString().ToLowerInvariant(),
    };

    private string? TakeName(ref Utf8JsonReader token)
    {
        if (_state == ParserState.Storage)
            return TakeSlot(token.ValueSpan) ? null : $"The dump has an invalid storage key{Position}.";
        if (_state == ParserState.Slot)
        {
            _isSlotValue = token.ValueTextEquals("value"u8);
            return _isSlotValue || token.ValueTextEquals("key"u8) ? null : $"The dump has an invalid storage{Position}.";
        }

        if (_state == ParserState.Accounts)
        {
            // If geth has no address, it writes a placeholder here, and the account contains its key.
            _draft = new Draft { Address = DumpText.TryReadAddress(token.ValueSpan, out Address address) ? address : null };
            return null;
        }

        _field = FieldOf(ref token);
        return null;
    }

    private string? Enter(int depth)
    {
        switch (_state)
        {
            case ParserState.Outside:
                _state = ParserState.Line;
                _draft = default;
                return null;
            case ParserState.Line when _field == Field.Accounts:
                _state = ParserState.Accounts;
                _stateRoot = _draft.Root;
                return null;
            case ParserState.Accounts:
                _state = ParserState.Account;
                return null;
            case ParserState.Line or ParserState.Account when _field is Field.Storage or Field.HashedStorage:
                _storageOf = _state;
                _state = ParserState.Storage;
                return null;
            case ParserState.Storage when _field == Field.HashedStorage:
                _state = ParserState.Slot;
                _slotPreimage = null;
                _slotValue = null;
                return null;
            case ParserState.Line or ParserState.Account when _field == Field.Unknown:
                _skipTo = depth;
                return null;
            default:
                return $"The dump has an invalid {Name}{Position}.";
        }
    }

    private string? Leave(ICollection<StateDumpItem> items)
    {
        switch (_state)
        {
            case ParserState.Slot:
                _state = ParserState.Storage;
                if (_slotValue is not { } value) return $"The dump has a storage key without a value{Position}.";
                if (_slotPreimage is { } preimage && Keccak256.Hash(preimage.Bytes) != _slot)
                    return $"The dump contradicts itself: {_slot} is not the hash of the storage key {preimage}{Position}.";
                items.Add(new StateDumpItem.Slot(_slot, value, _slotPreimage));
                return null;
            case ParserState.Storage:
                _state = _storageOf;
                return null;
            case ParserState.Accounts:
                _state = ParserState.Line;
                _draft = new Draft { Root = _stateRoot };
                return null;
            case ParserState.Account:
                _state = ParserState.Accounts;
                return Finish(items);
            default:
                _state = ParserState.Outside;
                if (_draft.IsAccount) return Finish(items);
                if (_draft.Root is { } root) items.Add(new StateDumpItem.Root(root));
                return null;
        }
    }

    private string? Finish(ICollection<StateDumpItem> items)
    {
        HasAccounts = true;
        Hash32? hash = _draft.Address is { } address ? Keccak256.Hash(address.Bytes) : null;
        if ((hash ?? _draft.Key) is not { } key)
            return "The dump has an account without address and key: the node that made it lacks the preimages.";
        if (_draft.Key is { } stated && stated != key) return $"The dump contradicts itself: {stated} is not the key{Position}.";
        if (_draft.Balance is not { } balance || _draft.Nonce is not { } nonce)
            return $"The dump lacks balance or nonce{Position}.";
        items.Add(new StateDumpItem.Account(key, _draft.Address, nonce, balance, _draft.Root, _draft.CodeHash, _draft.Code));
        return null;
    }

    private bool TakeSlot(ReadOnlySpan<byte> text)
    {
        _slotPreimage = null;
        if (_field == Field.HashedStorage || IsSnapshotSlot) return DumpText.TryReadHash(text, out _slot);
        if (!TryReadKey(text, out Hash32 key)) return false;
        _slotPreimage = key;
        _slot = Keccak256.Hash(key.Bytes);
        return true;
    }

    private static bool TryReadKey(ReadOnlySpan<byte> text, out Hash32 key)
    {
        bool isKey = DumpText.TryReadHex(text, out UInt256 number);
        Span<byte> bytes = stackalloc byte[UInt256.Size];
        number.WriteBigEndian(bytes);
        key = new Hash32(bytes);
        return isKey;
    }

    private Field FieldOf(ref Utf8JsonReader name)
    {
        if (name.ValueTextEquals("balance"u8)) return Field.Balance;
        if (name.ValueTextEquals("nonce"u8)) return Field.Nonce;
        if (name.ValueTextEquals("root"u8)) return Field.Root;
        if (name.ValueTextEquals("codeHash"u8)) return Field.CodeHash;
        if (name.ValueTextEquals("code"u8)) return Field.Code;
        if (name.ValueTextEquals("storage"u8)) return Field.Storage;
        if (name.ValueTextEquals("hashedStorage"u8)) return Field.HashedStorage;
        if (name.ValueTextEquals("address"u8)) return Field.Address;
        if (name.ValueTextEquals("key"u8)) return Field.Key;
        if (name.ValueTextEquals("accounts"u8) && _state == ParserState.Line) return Field.Accounts;
        return Field.Unknown;
    }

    private bool TakeValue(ReadOnlySpan<byte> text, ICollection<StateDumpItem> items) => _state switch
    {
        ParserState.Storage => TakeStorageValue(text, items),
        ParserState.Slot => TakeSlotField(text),
        _ => IsInAccount && TakeAccountField(text),
    };

    private bool TakeStorageValue(ReadOnlySpan<byte> text, ICollection<StateDumpItem> items)
    {
        UInt256 number = default;
        bool isNumber = IsSnapshotSlot
            ? DumpText.TryReadBytes(text, out byte[]? leaf) && StorageValue.TryRead(leaf, out number)
            : DumpText.TryReadHex(text, out number);
        if (!isNumber) return false;
        items.Add(new StateDumpItem.Slot(_slot, number, _slotPreimage));
        return true;
    }

    private bool TakeSlotField(ReadOnlySpan<byte> text)
    {
        if (_isSlotValue)
        {
            bool isNumber = DumpText.TryReadHex(text, out UInt256 number);
            _slotValue = number;
            return isNumber;
        }

        bool isKey = TryReadKey(text, out Hash32 key);
        _slotPreimage = key;
        return isKey;
    }

    private bool TakeAccountField(ReadOnlySpan<byte> text)
    {
        UInt256 number;
        Hash32 hash;
        switch (_field)
        {
            case Field.Balance:
                if (!DumpText.TryReadNumber(text, out number)) return false;
                _draft.Balance = number;
                return true;
            case Field.Nonce:
                if (!DumpText.TryReadNumber(text, out number) || number.CompareTo(ulong.MaxValue) > 0) return false;
                _draft.Nonce = number.U0;
                return true;
            case Field.Root:
                if (!DumpText.TryReadHash(text, out hash)) return false;
                _draft.Root = hash;
                return true;
            case Field.CodeHash:
                if (!DumpText.TryReadHash(text, out hash)) return false;
                _draft.CodeHash = hash;
                return true;
            case Field.Key:
                if (!DumpText.TryReadHash(text, out hash)) return false;
                _draft.Key = hash;
                return true;
            case Field.Address:
                if (!DumpText.TryReadAddress(text, out Address address)) return false;
                _draft.Address = address;
                return true;
            case Field.Code:
                return DumpText.TryReadBytes(text, out _draft.Code);
            default:
                return _field == Field.Unknown;
        }
    }

    /// <summary>The account fields parsed so far.</summary>
    private struct Draft
    {
        public Address? Address;
        public Hash32? Key;
        public Hash32? Root;
        public Hash32? CodeHash;
        public UInt256? Balance;
        public ulong? Nonce;
        public byte[]? Code;

        public readonly bool IsAccount => Balance is not null || Nonce is not null || Address is not null || Key is not null;
    }
}
