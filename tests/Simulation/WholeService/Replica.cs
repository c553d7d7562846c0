using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation.WholeService;

/// <summary>An execution client with its ports and, unless OpSync is its only driver, its own op-node.</summary>
internal sealed class Replica
{
    public const int EnginePort = 8551, RpcPort = 8545, OpNodePort = 9545;

    private readonly ServiceWorld _world;
    private int _stops;
    private bool _isExecuting;

    /// <param name="index">Null for the source's client, which takes no user traffic and has no faults of its own.</param>
    public Replica(ServiceWorld world, ReplicaPlan plan, int? index)
    {
        _world = world;
        Plan = plan;
        Index = index;
        Name = index is null ? "source-client" : $"replica-{index}";
        Model = new ClientModel(world.Chain.Blocks.IdAt(0), plan.Client) { Clock = () => world.Scheduler.Wall };
        for (ulong number = 1; number <= world.Chain.Tip.Number; number++)
        {
            BlockId block = world.Chain.Blocks.IdAt(number);
            Model.NewPayload(block, world.Chain.Blocks.Parent(number));
            Model.Choose(block, null, null);
        }

        Model.Choose(Model.Head, world.Chain.Safe, world.Chain.Finalized);
        CachedHead = Model.Head;
    }

    public ReplicaPlan Plan { get; }

    public int? Index { get; }

    public string Name { get; }

    public ClientModel Model { get; }

    /// <summary>The head in the cache of a proxy, which users' requests refresh every second.</summary>
    public BlockId CachedHead { get; set; }

    public bool IsUp => _stops == 0;

    /// <summary>True if the port that users call responds.</summary>
    public bool Responds => !IsPortClosed && !Has(ServiceEventKind.PortFailing) && !Has(ServiceEventKind.PortHanging);

    public bool IsPortClosed => !IsUp || Has(ServiceEventKind.PortClosed);

    /// <summary>True once that port has responded to OpSync.</summary>
    public bool HasPortResponded { get; set; }

    public TimeSpan ExecutionTime => TimeSpan.FromMilliseconds(Has(ServiceEventKind.SlowClient) ? 4_000 : 30);

    public NodeSetup Setup => new NodeSetup
    {
        ChainId = Scenario.ChainId,
        Kind = NodeKind.Engine,
        Url = UrlOf(Plan.HasOnlyRpc ? RpcPort : EnginePort),
        JwtSecret = Plan.HasOnlyRpc ? null : Nodes.Fleet.Secret,
        Rpc = Plan.HasRpc ? UrlOf(RpcPort) : null,
        IsConfigured = true,
        TakesNoTraffic = Index is null,
    }.WithDriver(Plan.Driver);

    private bool IsOpNodeRunning => IsUp && Plan.Driver != NodeSetup.SoleDriver && !Has(ServiceEventKind.DeadOpNode);

    public string UrlOf(int port) => $"http://{Name}:{port}/";

    public bool Has(ServiceEventKind kind) => Index is { } index && _world.IsActive(kind, index);

    /// <summary>Stops the client until each stop has been followed by a <see cref="Start"/>.</summary>
    public void Stop(int lostBlocks)
    {
        _stops++;
        Model.Restart(lostBlocks);
    }

    public void Start() => _stops--;

    /// <summary>
    /// Lets the op-node send the next block. It ignores gossip that does not extend its head, so after a reorg by the sequencer
    /// it waits for the batch.
    /// </summary>
    public void RunOpNode()
    {
        if (_isExecuting || !IsOpNodeRunning) return;

        TrueChain chain = _world.Chain;
        BlockId head = Model.Head;
        ulong common = head.Number;
        while (!chain.IsCanonical(Model.At(common)!.Value)) common--;
        if (common == chain.Tip.Number || (common < head.Number && chain.Safe.Number <= common)) return;

        BlockRecord next = chain.Blocks.Block(common + 1);
        _isExecuting = true;
        _world.Scheduler.AfterAnyway(ExecutionTime, () =>
        {
            _isExecuting = false;
            if (IsOpNodeRunning && Model.Head == head && chain.IsCanonical(next.Id))
            {
                Model.NewPayload(next.Id, next.ParentHash);
                Model.Choose(next.Id, UpTo(chain.Safe), UpTo(chain.Finalized));
            }

            RunOpNode();
        });

        BlockId UpTo(BlockId tag) => tag.Number <= next.Number ? tag : next.Id;
    }
}
