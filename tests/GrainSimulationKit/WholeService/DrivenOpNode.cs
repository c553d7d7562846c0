using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>An op-node with its client, to which OpSync sends the blocks that its own gossip has missed.</summary>
internal sealed class DrivenOpNode
{
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(5);

    /// <summary>Time for which the node reads L1 after a reset. It discards the payloads that it gets meanwhile.</summary>
    private static readonly TimeSpan ResetTime = TimeSpan.FromSeconds(5);

    private readonly ServiceWorld _world;
    private readonly OpNodeKind _kind;
    private readonly ServiceEvent[] _restarts;

    public DrivenOpNode(ServiceWorld world, OpNodeKind kind, int index)
    {
        _world = world;
        _kind = kind;
        _restarts = Array.FindAll(
            world.Plan.Events, e => e.Kind == ServiceEventKind.OpNodeRestart && e.Size % world.Plan.OpNodes.Length == index);
        Name = $"op-node-{index}";
        Model = new OpNodeModel(Chain.Blocks.IdAt(0), kind);
        for (ulong number = 1; number <= Chain.Tip.Number; number++)
            Model.Take(Chain.Blocks.IdAt(number), Chain.Blocks.Parent(number));
        Model.Work();
    }

    public string Name { get; }

    public OpNodeModel Model { get; }

    public TrueChain Chain => _world.Chains[0];

    private bool IsUp => !Array.Exists(_restarts, e => e.IsActiveAt(_world.Now));

    public INodeCalls Connect(Instance instance, CancellationToken stop) => new SimOpNodeCalls(Model, BeginReset)
    {
        IsUp = IsUp,
        Pass = work => Task.Delay(Latency + work, instance.Host.Time, stop),
    };

    /// <summary>The node misses a quarter of the blocks.</summary>
    public void OnGossip(L2BlockRef block)
    {
        if (IsUp && _world.Random.Next(4) > 0) Model.Take(block.Id, block.ParentHash);
    }

    public void OnSecond()
    {
        Model.Work();
        foreach (ServiceEvent restart in _restarts.Where(e => e.At == _world.Now))
        {
            Model.Lose(restart.Size % 30);
            Model.Restart();
            Model.IsLeavingSync = _kind == OpNodeKind.OpNode && restart.Size >= 500;
        }
    }

    private TimeSpan BeginReset()
    {
        _world.Scheduler.AfterAnyway(ResetTime, () =>
        {
            Model.Dead.Clear();
            for (BlockId block = Model.Executed; !Chain.IsCanonical(block); block = Model.At(block.Number - 1)!.Value)
                Model.Dead.Add(block.Hash);
            Model.Reset();
        });
        return ResetTime;
    }
}
