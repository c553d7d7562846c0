using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.OpNode;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Drives an op-node with the production <see cref="OpNodeDriver"/>.</summary>
/// <param name="chain">The service's view of the chain.</param>
/// <param name="model">The op-node.</param>
/// <param name="world">The simulation's clock, randomness and invariants.</param>
/// <param name="name">The node's name.</param>
/// <param name="delay">Call latency.</param>
public sealed class OpNodeFeed(IFedChain chain, OpNodeModel model, IFeedWorld world, string name, TimeSpan delay)
    : SimFeed(chain, world, name, delay)
{
    /// <summary>Time that the node spends reading L1 after a reset.</summary>
    private static readonly TimeSpan s_reset = TimeSpan.FromSeconds(5);

    public override SimCalls Calls { get; } = new SimOpNodeCalls(model, () => Reset(model, world.Scheduler));

    protected override NodeDriver CreateDriver() => new OpNodeDriver(Now, Memory.Head?.Number);

    private static TimeSpan Reset(OpNodeModel model, EventScheduler scheduler)
    {
        scheduler.AfterAnyway(s_reset, () => model.Reset());   // payloads queued meanwhile are discarded
        return s_reset;
    }
}
