using System.Text.Json;

namespace OpSync.Codec.StateTrie;

/// <summary>Streaming reader for state dumps.</summary>
/// <remarks>
/// Supported formats: the lines of <c>geth dump --iterative</c> and <c>geth snapshot dump</c>, optionally wrapped in one array;
/// the single object of <c>geth dump</c>; anvil's output; and op-reth's tables (<see cref="TableRowParser"/>). One contract's
/// line may be gigabytes long, so at most one value is buffered. Not thread-safe.
/// </remarks>
public sealed class StateDumpReader
{
    /// <summary>Longest value in a dump, bytes: half a megabyte of code in hex. Far more than chains allow.</summary>
    public const int ValueSizeMax = 1 << 20;

    private readonly StateDumpParser _parser = new();
    private JsonReaderState _state = new(new JsonReaderOptions { AllowMultipleValues = true, AllowTrailingCommas = true });
    private byte[] _rest = [];
    private int _restSize;
    private bool _isFormatKnown;

    /// <summary>Reads the next chunk.</summary>
    /// <param name="bytes">The next bytes of the dump.</param>
    /// <param name="isLast">True for the last chunk.</param>
    /// <param name="items">Receives the parsed items, at most one per few bytes.</param>
    /// <returns>An error message, or null. Reading cannot continue after an error.</returns>
    public string? Read(ReadOnlySpan<byte> bytes, bool isLast, ICollection<StateDumpItem> items)
    {
        if (_restSize > 0)
        {
            if (_restSize + bytes.Length > _rest.Length)
                Array.Resize(ref _rest, Math.Max(2 * _rest.Length, _restSize + bytes.Length));
            bytes.CopyTo(_rest.AsSpan(_restSize));
            bytes = _rest.AsSpan(0, _restSize + bytes.Length);
        }

        if (!_isFormatKnown)
        {
            // A snapshot has no addresses and uses hashed slot keys, but this is detectable only after the first storage object.
            bool hasAddress = bytes.IndexOf("\"address\""u8) >= 0;
            bool hasKey = bytes.IndexOf("\"key\""u8) >= 0;
            _isFormatKnown = hasAddress || hasKey || isLast || bytes.Length > ValueSizeMax;
            _parser.IsSnapshot = hasKey && !hasAddress;
            if (!_isFormatKnown)
            {
                SaveRemainder(bytes);
                return null;
            }
        }

        long line = 0;
        try
        {
            Utf8JsonReader reader = new(bytes, isLast, _state);
            while (reader.Read())
            {
                if (_parser.Take(ref reader, items) is { } fault) return fault;
            }

            _state = reader.CurrentState;
            ReadOnlySpan<byte> rest = bytes[(int)reader.BytesConsumed..];
            if (rest.Length > ValueSizeMax)
                return $"The dump has a value of more than {ValueSizeMax >> 20} MB{_parser.Position}.";
            SaveRemainder(rest);
        }
        catch (JsonException fault)
        {
            line = (fault.LineNumber ?? 0) + 1;
        }

        if (line > 0) return $"The dump is not valid JSON in line {line}{_parser.Position}: it may be cut off.";
        return isLast && !_parser.HasAccounts ? "The dump has no accounts." : null;
    }

    private void SaveRemainder(ReadOnlySpan<byte> rest)
    {
        if (rest.Length > _rest.Length) _rest = new byte[Math.Max(rest.Length, 4_096)];
        rest.CopyTo(_rest);   // source and destination may overlap
        _restSize = rest.Length;
    }
}
