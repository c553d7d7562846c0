namespace OpSync.SimulationKit.Nodes;

/// <summary>One world in which a service feeds execution clients. Everything in it follows from its seed.</summary>
public sealed record NodePlan
{
    public required int Seed { get; init; }

    /// <summary>The clients.</summary>
    public required IReadOnlyList<ClientPlan> Clients { get; init; }

    public required TimeSpan BlockTime { get; init; }

    /// <summary>Blocks that are there before.</summary>
    public required int BlocksBefore { get; init; }

    /// <summary>Blocks until nothing disturbs them any more.</summary>
    public required int Blocks { get; init; }

    /// <summary>Blocks from the newest one down to the safe one, at most.</summary>
    public required int SafeLag { get; init; }

    /// <summary>A disturbance comes after so many blocks on average.</summary>
    public required int DisturbedEvery { get; init; }

    /// <summary>Blocks that the chain leaves at once, at most.</summary>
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

/// <summary>One execution client of a world.</summary>
/// <param name="Kind">Its program.</param>
/// <param name="Has">Share of the blocks that it has in the beginning.</param>
/// <param name="IsDeadFinal">True if it has a branch that the chain has left, and was told that this is final.</param>
/// <param name="Delay">Time of a call.</param>
/// <param name="HasPeers">True if it can fetch blocks from peers of its own.</param>
/// <param name="Mode">Who fetches them.</param>
public sealed record ClientPlan(
    ClientKind Kind, double Has, bool IsDeadFinal, TimeSpan Delay, bool HasPeers, NodeSyncMode Mode)
{
    /// <summary>True to tell it its own head as safe where it lacks the right block, as OpSync once did: a test shows by it that
    /// such a mistake is noticed.</summary>
    public bool IsClamped { get; init; }

    public static ClientPlan Next(Random random) => new(
        random.Next(3) == 0 ? ClientKind.Geth : ClientKind.Reth,
        random.Next(3) switch { 0 => 0, 1 => 1, _ => random.NextDouble() },
        random.Next(4) == 0,
        TimeSpan.FromMilliseconds(random.Next(1, 100)),
        random.Next(2) == 0,
        random.Next(4) == 0 ? NodeSyncMode.ExecutionLayer : NodeSyncMode.ConsensusLayer);
}
