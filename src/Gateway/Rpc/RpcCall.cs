using System.Globalization;
using System.Text.Json;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Rpc.Sockets;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Rpc;

/// <summary>A call on its way to its method.</summary>
/// <param name="Parameters">Positional parameters, or undefined.</param>
/// <param name="Result">Where the method writes its result, one JSON value.</param>
/// <param name="BytesMax">Bytes that the result may have.</param>
internal sealed record RpcCall(GatewayChain Chain, string Method, JsonElement Parameters, Utf8JsonWriter Result, long BytesMax, RpcCaller Caller)
{
    /// <summary>Called once all of the result has found room. Without room the call is made again, and has to give the
    /// same.</summary>
    public Action? OnBuffered { get; set; }

    public JsonElement this[int index] =>
        Parameters.ValueKind == JsonValueKind.Array && Parameters.GetArrayLength() > index ? Parameters[index] : default;

    public bool TryGetHash(int index, out Hash32 hash) => TryReadHash(this[index], out hash);

    public Hash32 GetHash(int index) => TryGetHash(index, out Hash32 hash)
        ? hash : throw RpcException.InvalidParameters($"parameter {index} is no 32-byte hash in hex (0x...)");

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

    /// <summary>Reads what names a height by number or tag.</summary>
    /// <param name="name">What it is called in an error.</param>
    public static (ulong Number, string? Tag) ReadHeight(JsonElement value, string name)
    {
        string? text = value.ValueKind == JsonValueKind.String ? value.GetString() : null;
        if (text is "latest" or "safe" or "finalized" or "earliest") return (0, text);
        if (text is "pending")
            throw RpcException.InvalidParameters("there is no pending block here: this service executes nothing");
        return TryReadQuantity(value, out ulong number) ? (number, null) : throw RpcException.InvalidParameters(
            $"{name} is neither a block number in hex (0x...) nor latest, safe, finalized or earliest");
    }
}

/// <summary>Who makes a request, and what it may do.</summary>
/// <param name="MayChange">Whether it may administer; asked with the name of a method that changes something.</param>
/// <param name="TakeToken">Counts one more call against its rate, and waits for it; false where that would take too long.</param>
/// <param name="Rate">Calls per second that it may make.</param>
/// <param name="Aborted">Cancelled when it went away.</param>
internal sealed record RpcCaller(
    Caller Id, Func<string, ValueTask<bool>> MayChange, Func<ValueTask<bool>> TakeToken, int Rate, CancellationToken Aborted)
{
    /// <summary>Whether the first call of the request was counted before it came here, as the server counts each request over
    /// HTTP.</summary>
    public bool IsCounted { get; init; } = true;

    /// <summary>How long the calls of this request have waited for receipts that they can do without.</summary>
    public TimeSpan Waited { get; set; }

    /// <summary>What it subscribes to; null where nothing can be told later, over HTTP.</summary>
    public Subscriptions? Subscriptions { get; init; }

    /// <summary>Ids of subscriptions that this request has opened. They begin once it is answered.</summary>
    public List<string> Subscribed { get; } = [];
}
