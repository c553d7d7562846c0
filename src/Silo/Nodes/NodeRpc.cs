using System.Text;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Silo.Http;
using OpSync.Sync.Heads;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>Calls the JSON-RPC of one node, with a fresh token each time, and says what its refusals mean.</summary>
/// <param name="time">Clock of the tokens.</param>
internal sealed class NodeRpc(JsonRpcClient rpc, NodeAddress node, TimeProvider time, CancellationToken cancellationToken)
{
    /// <summary>A question is answered within this time, whatever else the node does.</summary>
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Work that takes longer than this makes us ask whether the node is still there.</summary>
    private static readonly TimeSpan LivenessProbeDelay = TimeSpan.FromSeconds(5);

    /// <summary>To give up thousands of blocks for others takes a client minutes: 298 s were seen.</summary>
    private static readonly TimeSpan WorkTimeout = TimeSpan.FromMinutes(30);

    /// <summary>Questions without an answer after which nobody is there any more.</summary>
    private const int MissedProbesMax = 2;

    /// <summary>Clock of the calls.</summary>
    public TimeProvider Time => time;

    private int _failedCalls;

    /// <summary>Calls so far that the node did not answer, or answered with an HTTP error. An error of JSON-RPC is an
    /// answer.</summary>
    public int FailedCalls => _failedCalls;

    /// <summary>The same node at another address, where it wants no secret.</summary>
    public NodeRpc At(Uri url) => new(rpc, node with { Url = url, JwtSecret = null }, time, cancellationToken);

    /// <summary>Asks a question whose parameters are short.</summary>
    /// <returns>The result, or why there is none.</returns>
    public Task<(JsonElement Result, NodeRpcResponse? Trouble)> CallAsync(
        string method, string parameters, JsonValueKind kind = JsonValueKind.Object) =>
        SendAsync(Body(method, parameters), kind, QueryTimeout, cancellationToken);

    /// <summary>Has the node do something whose parameters are short.</summary>
    public Task<(JsonElement Result, NodeRpcResponse? Trouble)> WorkAsync(string method, string parameters, JsonValueKind kind) =>
        WorkAsync(Body(method, parameters), kind);

    /// <summary>Has the node do something, and waits as long as it answers to anything at all: a node that is slow is not asked
    /// again for what it is doing.</summary>
    public async Task<(JsonElement Result, NodeRpcResponse? Trouble)> WorkAsync(ReadOnlyMemory<byte> body, JsonValueKind kind)
    {
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<(JsonElement, NodeRpcResponse?)> work = SendAsync(body, kind, WorkTimeout, end.Token);
        Task done = work;
        int missedProbes = 0;
        while (missedProbes < MissedProbesMax)
        {
            if (missedProbes == 0)
                await done.WaitAsync(LivenessProbeDelay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (work.IsCompleted) return await work.ConfigureAwait(false);
            (_, NodeRpcResponse? failure) = await CallAsync("eth_blockNumber", "[]", JsonValueKind.String).ConfigureAwait(false);
            missedProbes = failure?.Status is NodeStatusCode.Timeout or NodeStatusCode.Unreachable ? missedProbes + 1 : 0;
        }

        await end.CancelAsync().ConfigureAwait(false);
        await done.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (default, new NodeRpcResponse(NodeStatusCode.Timeout));
    }

    private static byte[] Body(string method, string parameters) =>
        Encoding.UTF8.GetBytes(JsonRpcClient.Write(method, parameters));

    private async Task<(JsonElement Result, NodeRpcResponse? Trouble)> SendAsync(
        ReadOnlyMemory<byte> body, JsonValueKind kind, TimeSpan timeout, CancellationToken end)
    {
        (string, string)[] headers = node.JwtSecret is { } secret
            ? [("Authorization", "Bearer " + JsonWebToken.Create(secret, time.GetUtcNow()))] : [];
        SourceEndpoint endpoint = new(node.Url, SourceKind.Execution, headers);
        (JsonElement result, CallProblem? problem) = await rpc.CallAsync(
            endpoint, body, kind, timeout, end).ConfigureAwait(false);
        if (problem is { Fault: CallFault.Unreachable or CallFault.Timeout } or { Code: >= 300 and < 600 })
            Interlocked.Increment(ref _failedCalls);
        return (result, problem is null ? null : Explain(problem));
    }

    private NodeRpcResponse Explain(CallProblem problem)
    {
        // go-ethereum answers so to a host name that --authrpc.vhosts does not have.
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
                (0, CallFault.NotFound) => NodeStatusCode.Lacking,
                (_, CallFault.Unreachable) => NodeStatusCode.Unreachable,
                (_, CallFault.Timeout) => NodeStatusCode.Timeout,
                _ => NodeStatusCode.Failed,
            },
            IsSafeToShow(problem) ? problem.ShortRemoteMessage : problem.Text);
    }

    /// <summary>Its own words help where it refuses a call or a token. Those of a proxy may have the URL, which may have a
    /// secret.</summary>
    private bool IsSafeToShow(CallProblem problem) => problem.Code is < 0 or 401 or 403 && problem.RemoteMessage.Length > 0
        && (node.Url.PathAndQuery.Length < 2 || !problem.RemoteMessage.Contains(node.Url.PathAndQuery, StringComparison.Ordinal));
}
