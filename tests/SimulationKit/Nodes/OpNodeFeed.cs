using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Feeds an op-node by the product's <see cref="OpNodeDriver"/>.</summary>
/// <param name="chain">The chain as the service knows it.</param>
/// <param name="model">The op-node.</param>
/// <param name="world">Time, chance and the rules of the world.</param>
/// <param name="name">Its name.</param>
/// <param name="delay">Time of a call.</param>
public sealed class OpNodeFeed(IFedChain chain, OpNodeModel model, IFeedWorld world, string name, TimeSpan delay)
    : SimFeed(chain, world, name, delay)
{
    /// <summary>After a reset it reads L1.</summary>
    private static readonly TimeSpan s_reset = TimeSpan.FromSeconds(5);

    public override SimCalls Calls { get; } = new SimOpNodeCalls(model, () => Reset(model, world.Agenda));

    protected override NodeDriver MakeQueue() => new OpNodeDriver(Now, Memory.Head?.Number);

    private static TimeSpan Reset(OpNodeModel model, EventScheduler agenda)
    {
        agenda.AfterAnyway(s_reset, () => model.Reset());   // what it hears meanwhile does not count
        return s_reset;
    }
}
