using Microsoft.AspNetCore.Http;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Endpoints;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Http;

namespace OpSync.Cli.Sidecar;

/// <summary>Polls the inputs of <c>/readyz</c> and <c>/livez</c>, and serves both.</summary>
internal sealed class SidecarProbes(
    SidecarSettings settings, LocalClient client, SidecarGateways gateways, SidecarStateFile file, SidecarLog log,
    TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly SidecarReadiness _readiness = new(settings.MaxLagSeconds, file.Load());
    private readonly TaskCompletionSource _firstGatewayPoll = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ServingVerdict _verdict = ServingPolicy.Verdict(ServingStatus.NoHead);
    private volatile bool _hasLivenessProbe;
    private volatile bool _mustRestart;

    public Task HandleAsync(HttpContext context)
    {
        (int status, string text) = context.Request.Path.Value switch
        {
            "/readyz" => ToResponse(_verdict),
            "/livez" => CheckLiveness(),
            _ => (StatusCodes.Status404NotFound, "Not found. This port serves /readyz and /livez."),
        };
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/plain; charset=utf-8";
        return context.Response.WriteAsync(text + "\n");
    }

    public async Task PollClientAsync(CancellationToken cancellationToken)
    {
        // Otherwise a drained node would be ready for a moment after its sidecar restarts.
        await _firstGatewayPoll.Task.WaitAsync(cancellationToken);
        (L2BlockRef head, CallProblem? problem) = await client.ReadHeadAsync("latest", cancellationToken);
        BlockId? atBranchHeight = problem is null ? await ReadBranchBlockAsync(cancellationToken) : null;
        lock (_lock)
        {
            if (problem is null) _readiness.OnBranch(head.Id, atBranchHeight);
            _verdict = problem switch
            {
                null => _readiness.OnHead(ToHead(head.Id.Number, head.Timestamp), time.GetUtcNow()),
                { Fault: CallFault.Limited } => _readiness.OnRateLimited(),
                _ => new ServingVerdict(
                    ServingStatus.Unreachable, $"The client's JSON-RPC at {settings.Rpc.Authority} failed: {problem.ForLog()}"),
            };
        }

        log.Report("Readiness", $"{(_verdict.Passes ? "ready" : "not ready")}. {_verdict.Reason}");
    }

    public async Task PollGatewaysAsync(CancellationToken cancellationToken)
    {
        ulong? readyHead;
        lock (_lock) readyHead = _readiness.FindReadyHead(_verdict.Status);
        GatewayObservation? health = await gateways.ReadHealthAsync(readyHead, cancellationToken);
        if (health is not null && _readiness.NeedsChainHead)
            health = health with { ChainHead = await ReadChainHeadAsync(cancellationToken) };
        SidecarState state;
        lock (_lock)
        {
            _readiness.OnGateway(health, time.GetElapsedTime(0));
            state = _readiness.State;
        }

        _firstGatewayPoll.TrySetResult();
        file.Save(state);

        // OpSync grants one restart at a time, so a sidecar without a liveness probe must not request it.
        _mustRestart = health is not null && _hasLivenessProbe && await gateways.MustRestartAsync(cancellationToken);
    }

    private static (int Status, string Text) ToResponse(ServingVerdict verdict) =>
        (verdict.Passes ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, verdict.Reason);

    private (int Status, string Text) CheckLiveness()
    {
        _hasLivenessProbe = true;
        return _mustRestart
            ? (StatusCodes.Status503ServiceUnavailable, NodeHealthEndpoint.RestartRequest)
            : (StatusCodes.Status200OK, "No restart is requested.");
    }

    /// <summary>Returns the client's block that shows whether it has left an excluded branch; or null.</summary>
    private async Task<BlockId?> ReadBranchBlockAsync(CancellationToken cancellationToken)
    {
        ulong? height;
        lock (_lock) height = _readiness.BranchHeight;
        if (height is not { } number) return null;
        (L2BlockRef block, CallProblem? problem) = await client.ReadHeadAsync($"0x{number:x}", cancellationToken);
        return problem is null ? block.Id : null;
    }

    private async Task<TimedHead?> ReadChainHeadAsync(CancellationToken cancellationToken) =>
        await client.FindChainIdAsync(cancellationToken) is { } chain
        && await gateways.CallAsync(chain, "eth_getBlockByNumber", "[\"latest\",false]", cancellationToken) is { } json
        && HexJson.TryReadBlock(json, out L1BlockRef block)
            ? ToHead(block.Id.Number, block.Timestamp)
            : null;

    private static TimedHead ToHead(ulong number, ulong timestamp) =>
        new(number, DateTimeOffset.FromUnixTimeSeconds(uint.CreateSaturating(timestamp)));
}
