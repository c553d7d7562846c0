using System.Text.Json;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;

namespace OpSync.Modules.Fleet.Calls;

/// <summary>Calls one node's JSON-RPC API with a fresh JWT each time, and classifies its errors.</summary>
/// <param name="time">Clock for the tokens.</param>
internal sealed class NodeRpc(JsonRpcClient rpc, NodeAddress node, TimeProvider time, CancellationToken cancellationToken)
{
    /// <summary>Timeout for queries, which a node serves even while it is busy.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The JSON-RPC error code for a block that the node has pruned (EIP-4444).</summary>
    private const long PrunedHistory = 4444;

    /// <summary>Clock of the calls.</summary>
    public TimeProvider Time => time;

    /// <summary>Limits the wait for the response to a write.</summary>
    public WriteAttempt Attempt { get; init; }

    private int _failedCalls;

    /// <summary>Number of calls that got no response or an HTTP error. JSON-RPC errors are not counted.</summary>
    public int FailedCalls => _failedCalls;

    /// <summary>Returns a client for the same node at another URL that needs no JWT.</summary>
    public NodeRpc At(Uri url) => new(rpc, node with { Url = url, JwtSecret = null }, time, cancellationToken);

    /// <summary>Sends a query with small parameters.</summary>
    /// <returns>The result or the error.</returns>
    public Task<(JsonElement Result, NodeRpcResponse? Error)> CallAsync(
        string method, string parameters, JsonValueKind kind = JsonValueKind.Object) =>
        SendAsync(method, Body(method, parameters), kind, QueryTimeout, cancellationToken);

    /// <inheritdoc cref="WorkAsync(RequestBody, JsonValueKind, Func{Task{bool}})"/>
    public Task<(JsonElement Result, NodeRpcResponse? Error)> WorkAsync(
        string method, string parameters, JsonValueKind kind, Func<Task<bool>>? hasTakenEffect = null) =>
        WorkAsync(Body(method, parameters), kind, hasTakenEffect);

    /// <summary>Sends a write once, and waits for its response as long as <see cref="WriteMonitor"/> allows.</summary>
    /// <param name="hasTakenEffect">Queries whether the node has applied the write; null if no query shows that.</param>
    public async Task<(JsonElement Result, NodeRpcResponse? Error)> WorkAsync(
        RequestBody body, JsonValueKind kind, Func<Task<bool>>? hasTakenEffect = null)
    {
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<(JsonElement, NodeRpcResponse?)> work = SendAsync(method: null, body, kind, Timeout.InfiniteTimeSpan, end.Token);
        WriteMonitor monitor = new(Attempt, time, ProbeAsync)
        {
            HasTakenEffect = hasTakenEffect,
            IsUploadStalled = () => body.IsStalled,
        };
        if (await monitor.WaitAsync(work).ConfigureAwait(false) is not { } error) return await work.ConfigureAwait(false);

        Interlocked.Increment(ref _failedCalls);
        await end.CancelAsync().ConfigureAwait(false);
        await ((Task)work).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (default, error);
    }

    private async Task<NodeRpcResponse?> ProbeAsync() =>
        (await CallAsync("eth_blockNumber", "[]", JsonValueKind.String).ConfigureAwait(false)).Error;

    private static RequestBody Body(string method, string parameters) =>
        RequestBody.Of(JsonRpcClient.Write(method, parameters), isWrite: !ReadOnlyMethods.Contains(method));

    /// <summary>Sends a call. Observe mode is enforced here, whatever a driver decides.</summary>
    /// <param name="method">Null for a long-running call, which is never read-only.</param>
    private async Task<(JsonElement Result, NodeRpcResponse? Error)> SendAsync(
        string? method, RequestBody body, JsonValueKind kind, TimeSpan timeout, CancellationToken end)
    {
        if (node.IsReadOnly && !ReadOnlyMethods.Contains(method))
            return (default, new NodeRpcResponse(NodeStatusCode.NoMethod, "not sent, because OpSync only observes this node"));

        (string, string)[] headers = node.JwtSecret is { } secret
            ? [("Authorization", secret.AuthorizeAt(time.GetUtcNow()))] : [];
        SourceEndpoint endpoint = new(node.Url, SourceKind.Execution, headers);
        (JsonElement result, CallProblem? problem) = await rpc.CallAsync(
            endpoint, body, kind, timeout, end).ConfigureAwait(false);
        if (problem is { Fault: CallFault.Unreachable or CallFault.Timeout } or { Code: >= 300 and < 600 })
            Interlocked.Increment(ref _failedCalls);
        return (result, problem is null ? null : Explain(problem, isWrite: method is null));
    }

    private NodeRpcResponse Explain(CallProblem problem, bool isWrite)
    {
        // go-ethereum returns this for a host name that is not in --authrpc.vhosts.
        if (problem.Code == 403 && problem.RemoteMessage.Contains("invalid host", StringComparison.OrdinalIgnoreCase))
            return new NodeRpcResponse(NodeStatusCode.HostRejected, node.Url.Host);
        return new NodeRpcResponse(
            (problem.Code, problem.Fault) switch
            {
                (-38002, _) => NodeStatusCode.BadHeads,
                (-38006, _) => NodeStatusCode.TooDeep,
                (-38005, _) or (-32602, _) => NodeStatusCode.HardforkMismatch,
                (-32601, _) or (404, _) or (405, _) => NodeStatusCode.NoMethod,
                (401, _) or (403, _) => NodeStatusCode.Forbidden,
                (413, _) => NodeStatusCode.TooLarge,
                (PrunedHistory, _) => NodeStatusCode.Pruned,
                _ when problem.Mentions("history has expired") => NodeStatusCode.Pruned,
                (0, CallFault.NotFound) => NodeStatusCode.Lacking,
                (_, CallFault.Unreachable) => NodeStatusCode.Unreachable,
                (_, CallFault.Timeout) => NodeStatusCode.Timeout,
                _ => NodeStatusCode.Failed,
            },
            IsSafeToShow(problem) ? problem.ShortRemoteMessage : problem.Text)
        {
            IsConnectionRefused = problem is { Fault: CallFault.Unreachable, Text: ConnectionErrorMessages.Refused },
            IsUnanswered = isWrite && problem is { Fault: CallFault.Timeout, Text: ConnectionErrorMessages.Stalled },
            Error = problem.WithoutPartsOf(node.Url).ToSourceError(),
            IsRateLimited = problem.Fault == CallFault.Limited,
            IsTransient = problem is { Fault: CallFault.Limited or CallFault.Unreachable or CallFault.Timeout }
                or { Code: 408 or (>= 500 and < 600) },
        };
    }

    /// <summary>
    /// True if the node's error message may be shown. It helps when a call or token is rejected, but a proxy's message may echo
    /// the URL, which may contain a secret.
    /// </summary>
    private bool IsSafeToShow(CallProblem problem) => problem.Code is < 0 or 401 or 403 && problem.RemoteMessage.Length > 0
        && (node.Url.PathAndQuery.Length < 2 || !problem.RemoteMessage.Contains(node.Url.PathAndQuery, StringComparison.Ordinal));
}
