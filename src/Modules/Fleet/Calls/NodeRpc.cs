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

    /// <summary>A call that runs longer than this triggers liveness probes.</summary>
    private static readonly TimeSpan LivenessProbeDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Timeout for long-running calls. A reorg of thousands of blocks takes a client minutes: 298 s has been observed.
    /// </summary>
    private static readonly TimeSpan WorkTimeout = TimeSpan.FromMinutes(30);

    /// <summary>Number of consecutive failed probes after which the node is considered unavailable.</summary>
    private const int MissedProbesMax = 2;

    /// <summary>The JSON-RPC error code for a block that the node has pruned (EIP-4444).</summary>
    private const long PrunedHistory = 4444;

    /// <summary>Clock of the calls.</summary>
    public TimeProvider Time => time;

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

    /// <summary>Sends a long-running call with small parameters.</summary>
    public Task<(JsonElement Result, NodeRpcResponse? Error)> WorkAsync(string method, string parameters, JsonValueKind kind) =>
        WorkAsync(Body(method, parameters), kind);

    /// <summary>
    /// Sends a long-running call and waits as long as the node reads it and responds to probes, so that a slow node is not sent
    /// the same work twice.
    /// </summary>
    public async Task<(JsonElement Result, NodeRpcResponse? Error)> WorkAsync(RequestBody body, JsonValueKind kind)
    {
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        long began = time.GetTimestamp();
        Task<(JsonElement, NodeRpcResponse?)> work = SendAsync(method: null, body, kind, Timeout.InfiniteTimeSpan, end.Token);
        Task done = work;
        int missedProbes = 0;
        while (missedProbes < MissedProbesMax && time.GetElapsedTime(began) < WorkTimeout && !body.IsStalled)
        {
            if (missedProbes == 0)
            {
                await done.WaitAsync(LivenessProbeDelay, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (work.IsCompleted) return await work.ConfigureAwait(false);
            (_, NodeRpcResponse? failure) = await CallAsync("eth_blockNumber", "[]", JsonValueKind.String).ConfigureAwait(false);
            missedProbes = failure?.Status is NodeStatusCode.Timeout or NodeStatusCode.Unreachable ? missedProbes + 1 : 0;
        }

        if (missedProbes == 0) Interlocked.Increment(ref _failedCalls);
        await end.CancelAsync().ConfigureAwait(false);
        await done.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (default, new NodeRpcResponse(NodeStatusCode.Timeout));
    }

    private static RequestBody Body(string method, string parameters) =>
        RequestBody.Of(JsonRpcClient.Write(method, parameters));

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
        return (result, problem is null ? null : Explain(problem));
    }

    private NodeRpcResponse Explain(CallProblem problem)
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
