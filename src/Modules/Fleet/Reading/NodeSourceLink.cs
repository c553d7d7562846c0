using System.Runtime.CompilerServices;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Peers;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Modules.Fleet.Reading;

/// <summary>
/// The link to one of the fleet's execution clients. Reads blocks and receipts from its regular RPC port if that works, and
/// otherwise from its Engine port.
/// </summary>
/// <param name="find">Returns the latest snapshot of the node, or null if there is none.</param>
internal sealed class NodeSourceLink(PeerKey key, Func<NodeSource?> find, JsonRpcClient rpc, LinkContext context)
    : SourceLink(key, context)
{
    /// <summary>
    /// An Engine port is used for the receipts of this many latest blocks, which OpSync prefetches. Only API callers need older
    /// ones, and they must not cause load on that port.
    /// </summary>
    private const ulong EngineReceiptsDepth = 1_024;

    /// <summary>Minimum time on the Engine port before a request for old receipts has the regular port checked again.</summary>
    private static readonly TimeSpan RpcRecheckInterval = TimeSpan.FromSeconds(10);

    private volatile Port? _port;
    private volatile LinkState _state = Unavailable("not checked yet");

    /// <summary>Called when the link has stopped.</summary>
    public required Action<NodeSourceLink> Ended { get; init; }

    public override bool RespondsInOneBatch => true;

    public override CallMeter? Meter => _port?.Client.Meter;

    protected override TimeSpan RetryMax => Options.StaticRedialMax;

    protected override LinkState State => _state;

    public override void Connect(IReadOnlyList<string> addresses) => Maintain();

    public override int SpanBlocksMax(ulong chainId) => Math.Min(Options.SpanBlocksMax, _port?.Client.BatchMax ?? 1);

    public override async IAsyncEnumerable<SpanPart> Request(
        RangeKey range, ulong first, int count, int bytesMax, ReadReservation reservation,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (_port is not { } port || find() is not { Problem: null } node)
        {
            yield return SpanPart.EndAll(FetchOutcome.NotAsked);
            yield break;
        }

        if (first > node.Highest)
        {
            for (int i = 0; i < count; i++) yield return SpanPart.Gap(FetchOutcome.NotFound);
            yield break;
        }

        IAsyncEnumerable<SpanPart> parts =
            RpcSpanReader.ReadAsync(port.Client, first, count, reservation, OnProblem, Logger, cancellationToken);
        await foreach (SpanPart part in parts.ConfigureAwait(false)) yield return part;

        void OnProblem(CallProblem problem)
        {
            if (problem.Fault is CallFault.Unreachable or CallFault.Refused) Wake();
        }
    }

    public override async Task<PeerResponse> QueryAsync(
        ChainSpec chain, PeerRequest request, ReadReservation reservation, CancellationToken cancellationToken)
    {
        // Proofs and transaction lookups carry a caller's parameters, and a header would be a second read of its block.
        if (request is not (GetAncestorsRequest or GetReceiptsRequest)) return new PeerResponse(FetchOutcome.Unsupported);
        if (_port is not { } port || find() is not { Problem: null } node) return new PeerResponse(FetchOutcome.NotAsked);
        if (request is GetReceiptsRequest receipts)
        {
            if (receipts.Blocks.All(b => b.Block.Number > node.Highest))
                return receipts.WithDenial(new PeerResponse(FetchOutcome.NotFound), node.Head);
            if (port.IsEngine && receipts.Blocks.Any(b => b.Block.Number + EngineReceiptsDepth < node.Head))
            {
                // A node whose regular port is merely down does not deny the receipts.
                if (node.Rpc is not null)
                {
                    if (Time.GetElapsedTime(port.OpenedAt) >= RpcRecheckInterval) Wake();
                    return new PeerResponse(FetchOutcome.NotAsked, Problem: "its rpc URL did not respond");
                }

                return new PeerResponse(
                    FetchOutcome.Unsupported, receipts.ChecksHead ? new ReceiptsDenial() : null,
                    Problem: "old receipts require the node's rpc setting");
            }
        }

        PeerResponse response = await port.Client.QueryAsync(request, reservation, cancellationToken).ConfigureAwait(false);
        if (response.Outcome == FetchOutcome.NotAsked) Wake();   // the port is unreachable
        return response;
    }

    protected override void OnStopped() => Ended(this);

    protected override async Task<TimeSpan?> ReachAsync()
    {
        _port = null;
        NodeSource? node = find();
        if (node is not { Problem: null })
        {
            _state = Unavailable(node?.Problem ?? "not checked yet");
            return TimeSpan.Zero;
        }

        if (node.Rpc is { } regular && await TryOpenAsync(node, regular, isEngine: false).ConfigureAwait(false)) return null;
        return await TryOpenAsync(node, node.Engine, isEngine: true).ConfigureAwait(false) ? null : TimeSpan.Zero;
    }

    private async Task<bool> TryOpenAsync(NodeSource node, BlockEndpoint endpoint, bool isEngine)
    {
        RpcSyncClient client = new(rpc, endpoint, node.Spec, RpcEndpointLimits.OfNodes, Time);
        if (await client.CheckChainAsync(Stopped).ConfigureAwait(false) is { } problem)
        {
            _state = Unavailable(problem.Text);
            return false;
        }

        _port = new Port(client, isEngine, Time.GetTimestamp());
        _state = new LinkState(
            Connected: true, Problem: "", Identified: true, [node.Setup.ChainId], node.Report.Version ?? "", Order: node.Order);
        return true;
    }

    private static LinkState Unavailable(string problem) => new(Connected: false, problem, Identified: false, [], Agent: "");

    /// <summary>The port in use.</summary>
    private sealed record Port(RpcSyncClient Client, bool IsEngine, long OpenedAt);
}
