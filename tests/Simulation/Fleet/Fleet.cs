using OpSync.Contracts.Nodes;
using OpSync.Gateway.Endpoints;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Modules.Fleet.Pair;

namespace OpSync.Simulation.Fleet;

/// <summary>
/// Helpers for operator commands on nodes. The nodes receive no blocks, because their chain has no head in these tests.
/// </summary>
internal static class Fleet
{
    public static byte[] Secret { get; } = [.. Enumerable.Range(1, 32).Select(static i => (byte)i)];

    extension(GrainWorld world)
    {
        public IFleetGrain FleetGrain => world.Grains.GetFleet();

        public NodeReport? Node(string name) => world.Wait(world.Grains.GetNode(name).GetReport());

        /// <summary>Null if there is no such node.</summary>
        public bool? IsPaused(string name) => world.Node(name) is { } node ? node.State == NodeState.Paused : null;

        public void Pause(string name, bool on)
        {
            NodeReport node = world.Node(name)!;
            world.Command(c => on ? c.PauseAsync(node, seconds: null, reason: null, world.Time) : c.ResumeAsync(node));
        }

        public void PauseFleet(string reason) => world.Command(c => c.PauseFleetAsync(TimeSpan.FromDays(1), reason, world.Time));

        /// <summary>Sends a command as a gateway does, and waits for its result.</summary>
        public void Command(Func<NodeCommandRouter, Task> send)
        {
            Task? command = null;
            new SimBackground(world.Silo).Start(() => command = send(new NodeCommandRouter(world.Grains)));
            while (command is null) world.RunOn(TimeSpan.FromMilliseconds(1));
            world.Wait(command);
        }

        public NodeChangeOutcome Decide(PairCommandKind kind, string node = "", int? seconds = null, string? reason = null)
        {
            TimeSpan? duration = seconds is { } length ? TimeSpan.FromSeconds(length) : null;
            PairCommand command = new() { Kind = kind, Node = node, Duration = duration, Reason = reason };
            return world.Wait(world.Grains.GetPair().Decide(command));
        }

        public void AddNode(string name, bool isConfigured = false)
        {
            world.Wait(world.Grains.GetNodeRegistry().Add(name));
            world.Wait(world.Grains.GetNode(name).Configure(new NodeSetup
            {
                ChainId = Scenario.ChainId,
                Kind = NodeKind.Engine,
                Url = "http://node/",
                JwtSecret = Secret,
                IsConfigured = isConfigured,
            }));
        }

        public void RemoveNode(string name)
        {
            bool isConfigured = world.Node(name)!.IsConfigured;
            NodeCatalog catalog = new(world.Grains);
            world.Command(c => isConfigured ? catalog.DeleteAsync(name, NodeOrigin.File) : c.DeleteAsync(name));
        }
    }
}

/// <summary>The link from one instance of an HA pair to the other.</summary>
internal sealed class PairLine : IPairLink
{
    public GrainWorld? To { get; set; }

    public bool IsCut { get; set; }

    public string? Address => "http://other";

    public Task<string?> HandOverAsync() => throw new NotSupportedException("A simulated instance never stops gracefully.");

    public async Task<(PairSyncMessage? Answer, string? Problem)> SendAsync(PairSyncMessage message) =>
        IsCut || To is not { } other ? (null, "cut") : (await other.Grains.GetPair().Exchange(message), null);
}
