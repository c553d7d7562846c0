using System.Text.Json;
using OpSync.Gateway.Rpc.Logs;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary><c>eth_subscribe</c> and <c>eth_unsubscribe</c>, with the errors of execution clients.</summary>
internal sealed class SubscriptionMethods(BlockLogs logs)
{
    private const string Subscribe = "eth_subscribe";
    private const string Unsubscribe = "eth_unsubscribe";
    private const string NewHeads = "newHeads";
    private const string Logs = "logs";
    private const int KindLengthMax = 64;

    /// <returns>False if this class does not handle the method.</returns>
    public async Task<bool> TryHandleAsync(RpcCall call)
    {
        if (call.Method is not (Subscribe or Unsubscribe)) return false;
        if (call.Caller.Subscriptions is not { } subscriptions)
            throw RpcException.NotOffered("notifications not supported: connect to this path with a WebSocket to subscribe");
        string? name = call[0] is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;
        if (name is null)
        {
            throw RpcException.InvalidParameters(
                $"parameter 0 must be {(call.Method == Subscribe ? $"{NewHeads} or {Logs}" : "a subscription ID")}");
        }

        if (call.Method == Unsubscribe)
        {
            if (!await subscriptions.RemoveAsync(name)) throw RpcException.Server("subscription not found");
            call.Result.WriteBooleanValue(true);
            return true;
        }

        if (name is not (NewHeads or Logs))
        {
            string kind = name.Length <= KindLengthMax ? name : name[..KindLengthMax];
            throw RpcException.NotOffered(
                $"no \"{kind}\" subscription in eth namespace: "
                    + $"OpSync supports only {NewHeads} and {Logs}");
        }

        LogTail? tail = name == Logs ? new LogTail(call.Chain, LogFilter.Read(call[1]), logs) : null;
        if (await subscriptions.AddAsync(call.Chain, tail) is not { } id)
            throw new RpcException(RpcError.Busy("subscriptions on this connection"));
        call.Caller.Subscribed.Add(id);
        call.Result.WriteStringValue(id);
        return true;
    }
}
