namespace OpSync.SimulationKit.Nodes;

/// <summary>Parameters of a simulation in which a service drives execution clients, all derived from the seed.</summary>
public sealed record NodePlan
{
    public required int Seed { get; init; }

    public required IReadOnlyList<ClientPlan> Clients { get; init; }

    public required TimeSpan BlockTime { get; init; }

    /// <summary>Number of blocks that exist at the start.</summary>
    public required int BlocksBefore { get; init; }

    /// <summary>Number of blocks until faults stop.</summary>
    public required int Blocks { get; init; }

    /// <summary>Maximum distance from the latest block to the safe block.</summary>
    public required int SafeLag { get; init; }

    /// <summary>Mean number of blocks between faults.</summary>
    public required int DisturbedEvery { get; init; }

    /// <summary>Maximum reorg depth.</summary>
    public required int ReplacedMax { get; init; }

    public static NodePlan FromSeed(int seed)
    {
        Random random = new(seed);
        bool isDeep = random.Next(4) == 0;
        return new NodePlan
        {
            Seed = seed,
            Clients = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => ClientPlan.Next(random)).Select(
                c => seed % 3 == 0 && c.Kind == ClientKind.Reth ? c with { Kind = ClientKind.Nethermind } : c)],
            BlockTime = TimeSpan.FromMilliseconds(random.Next(3) switch { 0 => 200, 1 => 1_000, _ => 2_000 }),
            BlocksBefore = isDeep ? random.Next(1_600, 2_500) : random.Next(1, 400),
            Blocks = random.Next(100, 600),
            SafeLag = isDeep ? 1_700 : random.Next(2, 100),
            DisturbedEvery = random.Next(4) == 0 ? int.MaxValue : random.Next(10, 100),
            ReplacedMax = isDeep ? 1_500 : random.Next(2, 100),
        };
    }
}

/// <summary>One execution client in a simulation.</summary>
/// <param name="Kind">The client implementation.</param>
/// <param name="Has">Share of the blocks that it has initially.</param>
/// <param name="IsDeadFinal">True if it has finalized a branch that was reorged out.</param>
/// <param name="Delay">Call latency.</param>
/// <param name="HasPeers">True if it can fetch blocks from its own peers.</param>
/// <param name="Mode">The sync mode.</param>
public sealed record ClientPlan(
    ClientKind Kind, double Has, bool IsDeadFinal, TimeSpan Delay, bool HasPeers, NodeSyncMode Mode)
{
    /// <summary>
    /// True to inject a bug that sends the client's own head as safe when it lacks the real safe block. A test uses this to
    /// verify that the checks detect it.
    /// </summary>
    public bool IsClamped { get; init; }

    public static ClientPlan Next(Random random) => new(
        random.Next(3) == 0 ? ClientKind.Geth : ClientKind.Reth,
        random.Next(3) switch { 0 => 0, 1 => 1, _ => random.NextDouble() },
        random.Next(4) == 0,
        TimeSpan.FromMilliseconds(random.Next(1, 100)),
        random.Next(2) == 0,
        random.Next(4) == 0 ? NodeSyncMode.ExecutionLayer : NodeSyncMode.ConsensusLayer);
}
