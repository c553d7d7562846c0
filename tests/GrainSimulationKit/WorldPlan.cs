using OpSync.Grains.Nodes;
using OpSync.Sync.Heads;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>Everything about a world that is fixed before it begins. With its seed it decides the whole run.</summary>
public sealed record WorldPlan
{
    public int Seed { get; init; }

    public required IReadOnlyList<SimChain> Chains { get; init; }

    public IReadOnlyList<PeerPlan> Peers { get; init; } = [];

    public IReadOnlyList<RangePlan> Ranges { get; init; } = [];

    public IReadOnlyList<InjectedFault> Disturbances { get; init; } = [];

    public RangeSyncOptions RangeOptions { get; init; } = new();

    public PeerPolicyOptions PeerOptions { get; init; } = new();

    public BlocklistOptions Access { get; init; } = new();

    /// <summary>How the chains are followed; null if their heads have no grain.</summary>
    public FollowOptions? Following { get; init; }

    /// <summary>The way to a second service; null for none.</summary>
    public IPairLink? Pair { get; init; }

    /// <summary>
    /// From this height on the chain has a hard fork that our configuration lacks, until
    /// <see cref="DisturbanceKind.CorrectRules"/>; null for none.
    /// </summary>
    public ulong? ForkMissingFrom { get; init; }

    /// <summary>Bytes of the silo's budget.</summary>
    public long Budget { get; init; } = 128L << 20;

    /// <summary>Share of calls between parts of the process that are refused, lost, late or not answered.</summary>
    public double Loss { get; init; }

    /// <summary>Share of streams that are reset.</summary>
    public double Resets { get; init; }

    /// <summary>Blocks that may wait for the store.</summary>
    public int WriterQueueMax { get; init; } = 4_096;

    /// <summary>Time of a commit, besides waiting for company.</summary>
    public TimeSpan CommitTime { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>The run ends here at the latest.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(30);

    public SimChain Chain(ulong id) => Chains.First(c => c.Id == id);
}
