using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Rpc.Sockets;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>One JSON-RPC call being dispatched to its method.</summary>
/// <param name="Parameters">Positional parameters, or undefined.</param>
/// <param name="Result">Where the method writes its result, one JSON value.</param>
/// <param name="BytesMax">Maximum result size in bytes.</param>
internal sealed record RpcCall(
    GatewayChain Chain, string Method, JsonElement Parameters, Utf8JsonWriter Result, long BytesMax, RpcCaller Caller)
{
    /// <summary>
    /// Invoked once the entire result is buffered. If the budget runs out first, the call is repeated and must return the same
    /// result.
    /// </summary>
    public Action? OnBuffered { get; set; }

    public JsonElement this[int index] =>
        Parameters.ValueKind == JsonValueKind.Array && Parameters.GetArrayLength() > index ? Parameters[index] : default;

    /// <summary>
    /// Returns a member of an object, or undefined if it is absent or null.
    /// As in geth, case is ignored and the last match is used.
    /// </summary>
    public static JsonElement Member(JsonElement json, string name)
    {
        JsonElement found = default;
        if (json.ValueKind != JsonValueKind.Object) return found;
        foreach (JsonProperty member in json.EnumerateObject())
        {
            if (member.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) found = member.Value;
        }

        return found.ValueKind == JsonValueKind.Null ? default : found;
    }

    public bool TryGetHash(int index, out Hash32 hash) => TryReadHash(this[index], out hash);

    public Hash32 GetHash(int index) => TryGetHash(index, out Hash32 hash)
        ? hash : throw RpcException.InvalidParameters($"parameter {index} must be a 32-byte hash in hex (0x...)");

    public static bool TryReadHash(JsonElement value, out Hash32 hash)
    {
        hash = default;
        return value.ValueKind == JsonValueKind.String && value.GetString() is { Length: 66 } text
            && Hash32.TryParse(text, out hash);
    }

    public bool TryGetQuantity(int index, out ulong number) => TryReadQuantity(this[index], out number);

    public static bool TryReadQuantity(JsonElement value, out ulong number)
    {
        number = 0;
        return value.ValueKind == JsonValueKind.String && value.GetString() is ['0', 'x', _, ..] text
            && ulong.TryParse(text.AsSpan(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
    }

    /// <summary>Parses a block number or tag.</summary>
    /// <param name="name">The value's name in error messages.</param>
    public static (ulong Number, string? Tag) ReadHeight(JsonElement value, string name)
    {
        string? text = value.ValueKind == JsonValueKind.String ? value.GetString() : null;
        if (text is "latest" or "safe" or "finalized" or "earliest") return (0, text);
        if (text is "pending")
            throw RpcException.InvalidParameters("the pending block is not supported: OpSync does not execute transactions");
        return TryReadQuantity(value, out ulong number) ? (number, null) : throw RpcException.InvalidParameters(
            $"{name} must be a block number in hex (0x...), latest, safe, finalized or earliest");
    }
}

/// <summary>The caller of a request and its permissions.</summary>
/// <param name="MayChange">Returns whether the caller may invoke the given mutating method.</param>
/// <param name="TakeToken">Waits for a rate limit token for one more call; returns false on timeout.</param>
/// <param name="Rate">The caller's limit in calls per second.</param>
/// <param name="Aborted">Canceled when the caller disconnects.</param>
internal sealed record RpcCaller(
    Caller Id, Func<string, ValueTask<bool>> MayChange, Func<ValueTask<bool>> TakeToken, int Rate, CancellationToken Aborted)
{
    /// <summary>True if the request's first call was already counted against the rate limit, as for every HTTP request.</summary>
    public bool IsCounted { get; init; } = true;

    /// <summary>Total time that this request's calls have waited for optional receipts.</summary>
    public TimeSpan Waited { get; set; }

    /// <summary>Transactions that were located ahead of this batch's calls; null if there are none.</summary>
    public ConcurrentDictionary<Hash32, TransactionLocation>? Located { get; set; }

    /// <summary>The connection's subscriptions; null over HTTP, which has no notifications.</summary>
    public Subscriptions? Subscriptions { get; init; }

    /// <summary>IDs of the subscriptions created by this request. They start after the response is sent.</summary>
    public List<string> Subscribed { get; } = [];
}
