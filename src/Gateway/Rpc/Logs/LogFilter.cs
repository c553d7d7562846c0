using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>Log filter criteria as accepted by <c>eth_getLogs</c> (execution-apis, "Filter").</summary>
internal sealed class LogFilter
{
    /// <summary>Maximum alternatives per position, as in geth.</summary>
    private const int AlternativesMax = 1_000;

    private const int TopicsMax = 4;

    private readonly byte[][] _addresses;
    private readonly byte[]?[][] _topics;   // alternatives per position; empty matches anything

    private ulong _first;
    private ulong _last = ulong.MaxValue;

    private LogFilter(byte[][] addresses, byte[]?[][] topics)
    {
        _addresses = addresses;
        _topics = topics;
        Wanted = [.. new[] { addresses }.Concat(topics).Where(static a => a.Length > 0).Select(
            static a => a.Select(static value => LogsBloom.BitsOf(value)).ToArray())];
    }

    /// <summary>Bloom bits that a header must contain: at least one alternative of each group.</summary>
    public ulong[][] Wanted { get; }

    /// <summary>Creates a filter from decoded values.</summary>
    /// <param name="topics">The alternatives of each position. A log needs a topic at each one, even if it has none.</param>
    public static LogFilter Of(byte[][] addresses, byte[][][] topics) => new(addresses, topics);

    /// <summary>Parses <c>address</c>, <c>topics</c> and the optional height range for new logs.</summary>
    public static LogFilter Read(JsonElement json)
    {
        if (json.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null) return new LogFilter([], []);
        if (json.ValueKind != JsonValueKind.Object) throw RpcException.InvalidParameters("the filter must be an object");
        if (ReadValues(RpcCall.Member(json, "address"), Address.Size) is not { } addresses)
        {
            throw RpcException.InvalidParameters(
                $"address must be 20 bytes in hex, or a list of up to {AlternativesMax} addresses");
        }

        JsonElement positions = RpcCall.Member(json, "topics");
        if (positions.ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Array))
            throw RpcException.InvalidParameters("topics must be a list");
        List<byte[][]> topics = [];
        if (positions.ValueKind == JsonValueKind.Array)
        {
            // geth's error message
            if (positions.GetArrayLength() > TopicsMax) throw RpcException.InvalidParameters("exceed max topics");
            foreach (JsonElement position in positions.EnumerateArray())
            {
                if (ReadValues(position, Hash32.Size) is not { } alternatives)
                {
                    throw RpcException.InvalidParameters(
                        $"a topic must be null, 32 bytes in hex, or a list of up to {AlternativesMax} of these");
                }

                topics.Add(alternatives);
            }
        }

        LogFilter filter = new(addresses, [.. topics]);
        if (RpcCall.TryReadQuantity(RpcCall.Member(json, "fromBlock"), out ulong first)) filter._first = first;
        if (RpcCall.TryReadQuantity(RpcCall.Member(json, "toBlock"), out ulong last)) filter._last = last;
        return filter;
    }

    /// <summary>True if a height is within the filter's range.</summary>
    public bool Covers(ulong number) => number >= _first && number <= _last;

    /// <summary>True if a header's bloom filter may contain matching logs.</summary>
    public bool MayMatch(ReadOnlySpan<byte> bloom) => new HeaderLogs(default, bloom).MayHave(Wanted);

    public bool Matches(LogView log)
    {
        if (_addresses.Length > 0 && !Has(_addresses, log.Address)) return false;
        if (log.TopicCount < _topics.Length) return false;
        for (int i = 0; i < _topics.Length; i++)
        {
            if (_topics[i].Length > 0 && !Has(_topics[i], log.Topic(i))) return false;
        }

        return true;
    }

    private static bool Has(byte[]?[] values, ReadOnlySpan<byte> value)
    {
        foreach (byte[]? one in values)
        {
            if (value.SequenceEqual(one)) return true;
        }

        return false;
    }

    /// <summary>
    /// Parses one value or a list. Returns an empty array (wildcard) if the value or any item is null, and null if it is
    /// malformed.
    /// </summary>
    private static byte[][]? ReadValues(JsonElement json, int size)
    {
        if (json.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null) return [];
        if (json.ValueKind == JsonValueKind.String) return ReadValue(json, size) is { } one ? [one] : null;
        if (json.ValueKind != JsonValueKind.Array || json.GetArrayLength() > AlternativesMax) return null;
        List<byte[]> values = [];
        foreach (JsonElement item in json.EnumerateArray())
        {
            if (item.ValueKind == JsonValueKind.Null) return [];
            if (ReadValue(item, size) is not { } value) return null;
            values.Add(value);
        }

        return [.. values];
    }

    private static byte[]? ReadValue(JsonElement json, int size) =>
        json.ValueKind == JsonValueKind.String && Hex.TryDecode(json.GetString(), out byte[]? bytes) && bytes.Length == size
            ? bytes : null;
}
