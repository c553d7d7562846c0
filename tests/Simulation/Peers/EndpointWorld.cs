using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using OpSync.Codec.Receipts;
using OpSync.Contracts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Grains.Fetching;
using OpSync.Grains.Peers;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Modules.State.Receipts;
using OpSync.Silo.Fetching;
using OpSync.Simulation.Ranges;
using OpSync.SimulationKit;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;
using static OpSync.GrainSimulationKit.Checks;

namespace OpSync.Simulation.Peers;

/// <summary>
/// A <see cref="StreamWorld"/> whose only data source is an RPC endpoint, for blocks and receipts. It checks that the tip waits
/// only for calls that were already sent, and that no stream gets more receipts than it has asked for.
/// </summary>
internal sealed class EndpointWorld
{
    public const string Name = "rpc:provider.example";

    /// <summary>A grain call arrives within this time.</summary>
    private static readonly TimeSpan CallTimeMax = TimeSpan.FromMilliseconds(1);

    private readonly List<(SimCall Call, ReceiptsBlockRef First, TimeSpan Since)> _waitingTip = [];
    private string? _violation;

    /// <param name="latency">One-way latency in seconds.</param>
    public EndpointWorld(EndpointPlan endpoint, double latency = 0.025, int seed = 1)
    {
        endpoint = endpoint with { ReceiptsOf = block => Streams!.Receipts.ExpectedOf(block, StreamReceiptSource.All) };
        Streams = new StreamWorld(plan => plan with
        {
            Seed = seed,
            Peers = [Scenario.Open(Name, latency) with { Endpoint = endpoint, Configured = true, Jitter = 0.2 }],
            Starting = plan.Starting + AddReceiptReader,
        });
        Streams.Receipts.Reader = ReadAsync;
        World.Silo.Sent += OnGrainCall;
        Endpoint.ReceiptsAdmitted = OnReceiptsAdmitted;
        Endpoint.BlocksAdmitted = OnBlocksAdmitted;
    }

    public StreamWorld Streams { get; }

    public GrainWorld World => Streams.World;

    public EndpointModel Endpoint => Link.Endpoint!;

    /// <summary>Number of the tip's requests that had to wait.</summary>
    public int TipWaits { get; private set; }

    private LinkModel Link => World.Links[new PeerKey(Name)];

    /// <exception cref="SimulationException">An invariant was violated.</exception>
    public void Pass(double seconds)
    {
        Streams.Pass(seconds);
        Require(_violation is null, $"{_violation}");
    }

    /// <summary>Adds the production reader, with no store for receipts.</summary>
    private static void AddReceiptReader(GrainWorld world)
    {
        IBlockStores stores = StubProxy.Over(
            world.Silo.Get<IBlockStores>(),
            static (method, _) => method.Name == nameof(IBlockStores.ConfiguredSourcesOf) ? new PeerKey[] { new(Name) } : null);
        IBlockStore store = StubProxy.Of<IBlockStore>((method, _) => method.Name == nameof(IBlockStore.GetHeadAsync)
            ? world.Store().GetHeadAsync(TrustRank.Signed, CancellationToken.None)
            : null);
        world.Silo.Add(stores);
        world.Silo.Add(new ReceiptProvider(
            StubProxy.Over(stores, (method, _) => method.Name == nameof(IBlockStores.Find) ? store : null),
            new ReceiptCache(1 << 20), NullLogger<ReceiptProvider>.Instance));
        world.Silo.Add(new ReceiptDownloader(world.Silo.Get<SourceFailoverClient>(), world.Silo.Get<IByteBudget>(), world.Time));
        world.Silo.Add<IOptionsMonitor<NodeSourceOptions>>(new ReloadableOptions<NodeSourceOptions>(new(IsOn: false)));
    }

    private async Task<ReceiptsPage> ReadAsync(StreamReceiptsRequest request)
    {
        ReceiptsPage page = await World.Silo.Grains.GetReceipts(Scenario.ChainId).ReadForStream(request);
        int bytes = page.Lists.Sum(static list => list?.Length ?? 0);
        if (bytes > request.BytesMax) _violation ??= $"a stream with a limit of {request.BytesMax} bytes got {bytes}";
        return page;
    }

    private void OnGrainCall(SimCall call)
    {
        if (call.Arguments is [_, GetReceiptsRequest { IsUrgent: true } request])
            _waitingTip.Add((call, request.Blocks[0], World.Elapsed));
    }

    private void OnReceiptsAdmitted(GetReceiptsRequest request)
    {
        if (!request.IsUrgent) CheckNoTipWaits($"receipts of {request.Caller}");
        TipWaits += _waitingTip.Count(w => w.First == request.Blocks[0] && World.Elapsed - w.Since > CallTimeMax);
        _waitingTip.RemoveAll(w => w.First == request.Blocks[0]);
    }

    /// <summary>The fleet's blocks are the tip too, and may always have one request in flight.</summary>
    private void OnBlocksAdmitted(IReadOnlyList<BlockRequest> items)
    {
        if (Link.Open > 0 || items is not [{ Priority: >= RangePriority.Fleet }]) CheckNoTipWaits($"{items.Count} blocks");
    }

    private void CheckNoTipWaits(string calls)
    {
        // The grain refuses a request once its next attempt would be too late, and may then send other calls.
        _waitingTip.RemoveAll(w => w.Call.Answer.IsCompleted || World.Elapsed - w.Since > SendQueue.WaitMax * 0.95);
        foreach ((_, ReceiptsBlockRef first, TimeSpan since) in _waitingTip)
        {
            if (World.Elapsed - since > CallTimeMax)
                _violation ??= $"at {World.Elapsed}, {calls} overtook the receipts of the new block {first.Block.Number}";
        }
    }
}
