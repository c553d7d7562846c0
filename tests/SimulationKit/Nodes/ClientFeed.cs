using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Feeds an execution client by the product's <see cref="EngineDriver"/>.</summary>
public sealed class ClientFeed : SimFeed
{
    private readonly NodeSyncMode _mode;

    /// <param name="chain">The chain as the service knows it.</param>
    /// <param name="model">The client.</param>
    /// <param name="plan">How it behaves.</param>
    /// <param name="world">Time, chance and the rules of the world.</param>
    /// <param name="name">The client's name.</param>
    public ClientFeed(IFedChain chain, ClientModel model, ClientPlan plan, IFeedWorld world, string name)
        : base(chain, world, name, plan.Delay)
    {
        _mode = plan.Mode;
        Calls = new SimEngineCalls(model)
        {
            Server = new ResolvedNodeEndpoint(name, 8551),
            Hears = heads => world.OnChoose(plan.IsClamped ? heads with { Safe = heads.Safe ?? heads.Head } : heads, NamedSafe),
        };
    }

    public override SimEngineCalls Calls { get; }

    /// <summary>What the service knows of the chain and of itself.</summary>
    public EngineDriverOptions Options { get; init; } = new();

    protected override NodeDriver MakeQueue() =>
        new EngineDriver(Options with { Refused = Memory.Refused, Mode = _mode, IsAlone = Memory.IsSoleDriver }, Now);
}
