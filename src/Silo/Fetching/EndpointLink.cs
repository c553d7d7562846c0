using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Protocols.RequestResponse;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>The link to one RPC endpoint: asks which chain it is of before it is asked for blocks, and again after a call
/// failed.</summary>
internal sealed class EndpointLink : SourceLink
{
    private const int AgentLengthMax = 64;

    /// <summary>An endpoint that is left alone for longer counts as not connected.</summary>
    private static readonly TimeSpan CooldownMin = TimeSpan.FromSeconds(1);

    private readonly BlockEndpoint _endpoint;
    private readonly ChainSpec _chain;
    private readonly RpcSyncClient _client, _readers;
    private string _problem = "was not asked yet";
    private string _agent = "";
    private string? _proofProblem;
    private string? _loggedProblem;   // what the log has of it
    private volatile bool _isReady;

    /// <param name="readers">Asks what readers want to know, at a pace of its own.</param>
    public EndpointLink(
        BlockEndpoint endpoint, ChainSpec chain, RpcSyncClient client, RpcSyncClient readers, LinkContext context)
        : base(endpoint.Key, context)
    {
        (_endpoint, _chain, _client, _readers) = (endpoint, chain, client, readers);
        (client.LimitChanged, readers.ProofCompleted) = (NotifyChanged, OnProofResult);
    }

    public override bool RespondsInOneBatch => true;

    protected override TimeSpan RetryMax => TimeSpan.FromSeconds(20);

    protected override LinkState State => new(
        _isReady, _isReady ? "" : _problem, Identified: true, [_chain.ChainId], _agent, MayGrantMore: true,
        _endpoint.Order == PeerPreference.Last || _client.Limit is not null ? [] : [_chain.ChainId], Order: _endpoint.Order,
        Limit: _client.Limit);

    public override void Connect(IReadOnlyList<string> addresses) => Maintain();

    public override int SpanBlocksMax(ulong chainId) => Math.Min(Options.SpanBlocksMax, _client.BatchMax);

    public override async IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using RpcBlocks blocks =
            await _client.GetAsync(first, count, isFull: true, reservation, cancellationToken).ConfigureAwait(false);
        if (blocks.Problem is { } problem)
        {
            OnCallFailed(problem);

            // After a refusal of so many at once, each is asked for by itself.
            bool isForAll = count > 1 && problem.Fault is CallFault.TooMany or CallFault.Failed;
            yield return SpanPart.EndAll(isForAll ? null : FetchOutcomes.From(problem.Fault));
            yield break;
        }

        for (int i = 0; i < count; i++)
        {
            if (blocks.Read(i, out JsonElement block) is { } fault)
            {
                yield return SpanPart.Gap(FetchOutcomes.From(fault.Fault));
            }
            else if (PayloadJson.ReadUnchecked(block, _chain, out byte[]? wire) is { } unreadable)
            {
                // A field that is missing or of another form is no lie. Nobody else may have this form, so another source is
                // asked.
                Log.BlockNotRead(Logger, first + (ulong)i, unreadable);
                yield return SpanPart.Gap(FetchOutcome.Failed);
            }
            else
            {
                yield return new SpanPart(new PooledResponse(wire!), blocks.Elapsed, blocks.Elapsed);
            }
        }
    }

    public override Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken) =>
        (request is GetReceiptsRequest or GetTransactionBlockRequest or GetProofRequest ? _readers : _client).QueryAsync(
            request, reservation, cancellationToken);

    /// <summary>Says what is wrong with proofs once when it changes: callers may ask a thousand times a second.</summary>
    private void OnProofResult(CallProblem? problem)
    {
        if (problem is not null && problem.Text != _proofProblem)
            Log.EndpointProofFailed(Logger, _endpoint.Address, problem.ForLog());
        _proofProblem = problem?.Text;
    }

    private void OnCallFailed(CallProblem problem)
    {
        Log.EndpointReturnedNoBlock(Logger, _endpoint.Address, problem.ForLog());
        bool isUnavailable = problem.Fault is CallFault.Unreachable or CallFault.Refused || _client.Cooldown > CooldownMin;
        if (isUnavailable && _isReady) Wake();   // else it is looked at after a pause, however many calls still fail
    }

    protected override async Task<TimeSpan?> ReachAsync()
    {
        while (_client.Cooldown is var cooldown && cooldown > CooldownMin)
        {
            _isReady = false;
            _problem = $"it is asked too much, and left alone for {cooldown.TotalSeconds:0} s";
            NotifyChanged();
            await Task.Delay(cooldown, Time, Stopped).ConfigureAwait(false);
        }

        CallProblem? problem = await CheckAsync().ConfigureAwait(false);
        _isReady = problem is null;
        _problem = problem?.Text ?? "";

        // Said once when it changes, not each time. A rest is no trouble.
        if (problem is null && _loggedProblem != "") Log.EndpointResponding(Logger, _endpoint.Address, _chain.ChainId, _agent);
        else if (problem is not null && _loggedProblem is null or "")
            Log.EndpointFailed(Logger, _endpoint.Address, _chain.ChainId, problem.ForLog());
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
            // Whatever it is, it ends this check and not the loop: the endpoint would never be asked again.
            return new CallProblem("OpSync fails to check it; the log has the reason", e.ToString());
        }
    }

    private async Task<CallProblem?> FindProblemAsync()
    {
        (string? text, CallProblem? problem) = await _client.CallAsync("eth_chainId", Stopped).ConfigureAwait(false);
        if (problem is { Fault: CallFault.Limited }) return null;   // it is there
        if (problem is not null) return problem;
        string digits = text!.StartsWith("0x", StringComparison.Ordinal) ? text[2..] : text;
        if (!ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong chainId))
            return new CallProblem("it does not say which chain it is of", text);
        if (chainId != _chain.ChainId)
            return new CallProblem(
                $"it is of chain {chainId} and not of {_chain.ChainId}: is its URL among the endpoints of the wrong chain?");
        (string? agent, _) = await _client.CallAsync("web3_clientVersion", Stopped).ConfigureAwait(false);
        _agent = PlainText.ToPrintableAscii(agent, AgentLengthMax);
        return null;
    }
}
