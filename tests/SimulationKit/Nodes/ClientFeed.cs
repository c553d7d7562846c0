using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Feeds an execution client by the production <see cref="EngineQueue"/>.</summary>
/// <param name="chain">The chain as the service knows it.</param>
/// <param name="model">The client.</param>
/// <param name="plan">How it behaves.</param>
/// <param name="world">Time, chance and the rules of the world.</param>
/// <param name="name">The client's name in the trace.</param>
public sealed class ClientFeed(IFedChain chain, ClientModel model, ClientPlan plan, IFeedWorld world, string name)
    : FeedShell(chain, world, name, plan.Delay)
{
    /// <summary>On a branch that is not that of its head, a client takes so much longer for a block.</summary>
    private static readonly TimeSpan s_sideBlock = TimeSpan.FromMilliseconds(300);

    /// <summary>To give up a block for another one takes a client this long.</summary>
    private static readonly TimeSpan s_replacing = TimeSpan.FromMilliseconds(200);

    /// <summary>What the service knows of the chain and of itself.</summary>
    public EngineQueueOptions Options { get; init; } = new();

    /// <summary>What the client says of its program; null for nothing.</summary>
    public NodeProgram? Program { get; set; }

    protected override NodeFeed MakeQueue(Instant now) =>
        new EngineQueue(Options with { Refused = Refused, Mode = plan.Mode, IsAlone = Queue?.IsAlone ?? false }, now);

    protected override (NodeReply Reply, TimeSpan Time) Carry(NodeStep step, BlockId? said)
    {
        switch (step)
        {
            case NodeStep.Look:
                model.Work();
                NodeHeads heads = new(model.Head, model.Safe, model.Finalized, model.Progress, model.Name, Program: Program);
                return (new NodeReply.Looked(heads, PlaceOf(model.Head)), default);
            case NodeStep.Compare { Number: var number }:
                return (model.Tells(number) ? new NodeReply.Compared(number, model.At(number), Stored(number))
                    : new NodeReply.Untold(number, Stored(number)), default);
            case NodeStep.Confirm confirm:
                return (model.Head != confirm.Head ? new NodeReply.Outdated()
                    : !model.Tells(confirm.Number) ? new NodeReply.Unconfirmed()
                    : new NodeReply.Confirmed(model.At(confirm.Number)), default);
            case NodeStep.Push push:
                int sides = model.SidePayloads;
                NodeReply.Pushed pushed = Push(push, model.NewPayload);
                return (pushed, ((pushed.Count + 1) * plan.Delay) + ((model.SidePayloads - sides) * s_sideBlock));
            case NodeStep.Choose choose:
                bool isRight = choose.Claims().All(c => Vouched(c.Block, c.RankMin) == c.Block);
                if (plan.IsClamped) choose = choose with { Safe = choose.Safe ?? choose.Head };
                else if (!isRight) return (new NodeReply.Outdated(), default);
                World.OnChoose(choose, said);
                NodeAnswer answer = model.Choose(choose.Head, choose.Safe, choose.Finalized);
                return (new NodeReply.Chosen(answer), model.Replaced * s_replacing);
            default: throw new SimulationException($"Nobody carries out {step}.");
        }
    }
}
