using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Feeds an op-node by the production <see cref="OpNodeQueue"/>.</summary>
/// <param name="chain">The chain as the service knows it.</param>
/// <param name="model">The op-node.</param>
/// <param name="world">Time, chance and the rules of the world.</param>
/// <param name="name">Its name in the trace.</param>
/// <param name="delay">Time of a call.</param>
public sealed class OpNodeFeed(IFedChain chain, OpNodeModel model, IFeedWorld world, string name, TimeSpan delay)
    : FeedShell(chain, world, name, delay)
{
    /// <summary>After a reset it reads L1.</summary>
    private static readonly TimeSpan s_reset = TimeSpan.FromSeconds(5);

    protected override NodeFeed MakeQueue(Instant now) => new OpNodeQueue(now, Queue?.Head?.Number);

    protected override (NodeReply Reply, TimeSpan Time) Carry(NodeStep step, BlockId? said)
    {
        switch (step)
        {
            case NodeStep.Look:
                model.Work();
                NodeHeads heads = new(model.Executed, Client: model.Name) { Named = model.Head ?? model.Executed };
                return (new NodeReply.Looked(heads, PlaceOf(model.Executed)), default);
            case NodeStep.Compare { Number: var number }:
                return (new NodeReply.Compared(number, model.At(number), Stored(number)), default);
            case NodeStep.Push push:
                return (Push(push, (id, parent) =>
                {
                    model.Take(id, parent);
                    return new NodeAnswer(NodeStatusCode.Valid);
                }), default);
            case NodeStep.Reset when model.Name.Length > 0:
                World.Agenda.AfterAnyway(s_reset, () => model.Reset());   // what it hears meanwhile does not count
                return (new NodeReply.WasReset(), s_reset);
            case NodeStep.Reset: return (new NodeReply.WasReset(), default);   // it has no such method
            default: throw new SimulationException($"Nobody carries out {step}.");
        }
    }
}
