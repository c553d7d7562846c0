using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.Engine;

namespace OpSync.SimulationKit.Nodes;

/// <summary>Drives an execution client with the production <see cref="EngineDriver"/>.</summary>
public sealed class ClientFeed : SimFeed
{
    private readonly NodeSyncMode _mode;

    /// <param name="chain">The service's view of the chain.</param>
    /// <param name="model">The client.</param>
    /// <param name="plan">The client's behavior.</param>
    /// <param name="world">The simulation's clock, randomness and invariants.</param>
    /// <param name="name">The client's name.</param>
    public ClientFeed(IFedChain chain, ClientModel model, ClientPlan plan, IFeedWorld world, string name)
        : base(chain, world, name, plan.Delay)
    {
        _mode = plan.Mode;
        Calls = new SimEngineCalls(model)
        {
            Server = new ResolvedNodeEndpoint(name, 8551),
            OnForkchoiceUpdate =
                heads => world.OnChoose(plan.IsClamped ? heads with { Safe = heads.Safe ?? heads.Head } : heads, NamedSafe),
        };
    }

    public override SimEngineCalls Calls { get; }

    /// <summary>Base options for the driver.</summary>
    public EngineDriverOptions Options { get; init; } = new();

    protected override NodeDriver CreateDriver() =>
        new EngineDriver(Options with { Refused = Memory.Refused, Mode = _mode, IsAlone = Memory.IsSoleDriver }, Now);
}
