using System.Runtime.CompilerServices;
using Microsoft.Extensions.Options;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>
/// The link to one RPC endpoint. Checks the endpoint's chain ID before requesting blocks, and again after a failed call.
/// </summary>
internal sealed class EndpointLink : SourceLink
{
    private const int AgentLengthMax = 64;

    /// <summary>An endpoint with a longer cooldown is reported as disconnected.</summary>
    private static readonly TimeSpan CooldownMin = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The same while its requests are backed off. It is longer, so that the status of an endpoint whose quota is used up does
    /// not flap with every probe.
    /// </summary>
    private static readonly TimeSpan FailingCooldownMin = TimeSpan.FromSeconds(15);

    private readonly BlockEndpoint _endpoint;
    private readonly IOptionsMonitor<ChainSpec> _spec;
    private readonly RpcSyncClient _client;
    private string _problem = "not checked yet";
    private SourceError? _error;   // the cause of the problem
    private SourceError? _rateLimit;   // the latest rate limit response
    private string _agent = "";
    private string? _proofProblem;
    private string? _loggedProblem;   // the status last logged
    private volatile bool _isReady;

    public EndpointLink(BlockEndpoint endpoint, IOptionsMonitor<ChainSpec> spec, RpcSyncClient client, LinkContext context)
        : base(endpoint.Key, context)
    {
        _endpoint = endpoint;
        _spec = spec;
        _client = client;
        client.ProofCompleted = OnProofResult;
    }

    public override bool RespondsInOneBatch => true;

    protected override TimeSpan RetryMax => TimeSpan.FromSeconds(20);

    public override CallMeter Meter => _client.Meter;

    /// <remarks>It offers no headers, because a header would cost a second call for each block.</remarks>
    protected override LinkState State => new(
        _isReady, _isReady ? "" : _problem, Identified: true, [ChainId], _agent, MayGrantMore: true, Order: _endpoint.Order)
    {
        Error = _isReady ? null : _error,
        ServesRuns = true,
    };

    private bool IsInLongCooldown => _client.Cooldown > (Failures.Current is [] ? CooldownMin : FailingCooldownMin);

    private ulong ChainId => _spec.CurrentValue.ChainId;

    public override void Connect(IReadOnlyList<string> addresses) => Maintain();

    public override int SpanBlocksMax(ulong chainId) => Math.Min(Options.SpanBlocksMax, _client.BatchMax);

    public override async IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        IAsyncEnumerable<SpanPart> parts =
            RpcSpanReader.ReadAsync(_client, first, count, reservation, OnCallFailed, Logger, cancellationToken);
        bool isFirst = true;
        await foreach (SpanPart part in parts.ConfigureAwait(false))
        {
            // With each probe, check whether the endpoint fails every call. That check continues when no blocks are needed.
            if (isFirst && _isReady && Failures.IsBackedOff(range.ChainId, first)) Wake();
            isFirst = false;
            yield return part;
        }
    }

    public override Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken) =>
        _client.QueryAsync(request, reservation, cancellationToken);

    /// <summary>Logs a proof error only when it changes, because callers may request a thousand proofs per second.</summary>
    private void OnProofResult(CallProblem? problem)
    {
        if (problem is not null && problem.Text != _proofProblem)
            Log.EndpointProofFailed(Logger, _endpoint.Address, problem.ForLog());
        _proofProblem = problem?.Text;
    }

    private void OnCallFailed(CallProblem problem)
    {
        Log.EndpointReturnedNoBlock(Logger, _endpoint.Address, problem.ForLog());
        if (problem.Fault == CallFault.Limited) _rateLimit = problem.ToSourceError();
        bool isUnavailable = problem.Fault is CallFault.Unreachable or CallFault.Refused || IsInLongCooldown;
        if (isUnavailable && _isReady) Wake();   // otherwise it is rechecked after the backoff, however many calls fail
    }

    protected override async Task<TimeSpan?> ReachAsync()
    {
        while (IsInLongCooldown)
        {
            TimeSpan cooldown = _client.Cooldown;
            _error = _rateLimit;
            _problem = $"rate limited, backing off for {cooldown.TotalSeconds:0} s{(_error is null ? "" : $": {_error.Text}")}";
            _isReady = false;   // last, because a concurrent report must find the reason
            NotifyChanged();
            await Task.Delay(cooldown, Time, Stopped).ConfigureAwait(false);
        }

        CallProblem? problem = await CheckAsync().ConfigureAwait(false);
        _error = problem?.ToSourceError();
        _problem = _error?.Text ?? "";
        _isReady = problem is null;

        // Log only on change. A cooldown is not logged as a failure.
        string agent = _agent.Length > 0 ? _agent : "client version unknown";
        if (problem is null && _loggedProblem != "") Log.EndpointResponding(Logger, _endpoint.Address, ChainId, agent);
        else if (problem is not null && _loggedProblem is null or "")
            Log.EndpointFailed(Logger, _endpoint.Address, ChainId, problem.ForLog());
        _loggedProblem = _problem;
        return problem is null ? null : TimeSpan.Zero;
    }

    private async Task<CallProblem?> CheckAsync()
    {
        try
        {
            return await FindProblemAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (!Stopped.IsCancellationRequested)
        {
            // Any exception fails only this check. If it ended the loop, the endpoint would never be used again.
            return new CallProblem("the endpoint check failed; see the OpSync log for the cause", e.ToString());
        }
    }

    private async Task<CallProblem?> FindProblemAsync()
    {
        CallProblem? problem = await _client.CheckChainAsync(Stopped).ConfigureAwait(false);
        if (problem is { Fault: CallFault.Limited }) return null;   // rate-limited, but reachable
        if (problem is not null) return problem;
        (string? agent, _) = await _client.CallAsync("web3_clientVersion", Stopped).ConfigureAwait(false);
        _agent = PlainText.ToPrintableAscii(agent, AgentLengthMax);
        return null;
    }
}
