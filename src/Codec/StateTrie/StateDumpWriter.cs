using System.Buffers;
using System.Text.Json;
using OpSync.Codec.Json;

namespace OpSync.Codec.StateTrie;

/// <summary>Writes a dump in the lines of <c>geth dump --iterative</c>, with storage by the hashes of its keys:
/// <c>hashedStorage</c>. It is for <see cref="StateDumpReader"/>, needs no preimages, and has those that are known.</summary>
/// <remarks><code>
/// {"root":"0x..."}
/// {"hashedStorage":{"0xHASH":"0x1","0xHASH":{"key":"0xSLOT","value":"0x2"}},"balance":"0","nonce":1,...,"key":"0xHASH"}
/// </code></remarks>
/// <param name="output">Receives the text, in pieces of a few kilobytes.</param>
public sealed class StateDumpWriter(IBufferWriter<byte> output) : IDisposable
{
    /// <summary>Bytes buffered before a flush, because an account's storage can be of any size.</summary>
    private const int PendingMax = 16 << 10;

    private readonly Utf8JsonWriter _json = new(output);
    private bool _isInStorage;

    /// <summary>Writes the next piece: the slots of an account come before it.</summary>
    public void Write(StateDumpItem item)
    {
        Action write = item switch
        {
            StateDumpItem.Root root => () => Write(root),
            StateDumpItem.Slot slot => () => Write(slot),
            StateDumpItem.Account account => () => Write(account),
            StateDumpItem.Bytecode => throw new ArgumentException("A dump has code only inside an account.", nameof(item)),
        };
        write();
    }

    /// <summary>Flushes all buffered output, even in the middle of an account. Call before draining the output.</summary>
    public void Flush() => _json.Flush();

    /// <inheritdoc/>
    public void Dispose() => _json.Dispose();

    private void Write(StateDumpItem.Root root)
    {
        _json.WriteStartObject();
        _json.WriteData("root"u8, root.Hash);
        EndLine();
    }

    private void Write(StateDumpItem.Slot slot)
    {
        if (!_isInStorage)
        {
            _json.WriteStartObject();
            _json.WriteStartObject("hashedStorage"u8);
            _isInStorage = true;
        }

        WriteSlot(slot);
        if (_json.BytesPending > PendingMax) _json.Flush();
    }

    private void WriteSlot(StateDumpItem.Slot slot)
    {
        string value = HexJson.Quantity(slot.Value);
        if (slot.Preimage is not { } preimage)
        {
            _json.WriteString(slot.Key.ToString(), value);
            return;
        }

        _json.WriteStartObject(slot.Key.ToString());
        _json.WriteData("key"u8, preimage);
        _json.WriteString("value"u8, value);
        _json.WriteEndObject();
    }

    private void Write(StateDumpItem.Account account)
    {
        if (_isInStorage) _json.WriteEndObject();
        else _json.WriteStartObject();
        _isInStorage = false;
        _json.WriteString("balance"u8, account.Balance.ToString());
        _json.WriteNumber("nonce"u8, account.Nonce);
        if (account.StorageRoot is { } root) _json.WriteData("root"u8, root);
        if (account.CodeHash is { } codeHash) _json.WriteData("codeHash"u8, codeHash);
        if (!account.Code.IsEmpty) _json.WriteData("code"u8, account.Code.Span);
        if (account.Address is { } address) _json.WriteData("address"u8, address);
        _json.WriteData("key"u8, account.Key);
        EndLine();
    }

    private void EndLine()
    {
        _json.WriteEndObject();
        _json.Flush();
        _json.Reset();
        output.Write("\n"u8);
    }
}
