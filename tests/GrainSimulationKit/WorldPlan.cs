using OpSync.Modules.Fleet.Pair;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.GrainSimulationKit;

/// <summary>The parameters of a simulation. Together with the seed they determine the whole run.</summary>
internal sealed record WorldPlan
{
    public int Seed { get; init; }

    public required IReadOnlyList<SimChain> Chains { get; init; }

    public IReadOnlyList<PeerPlan> Peers { get; init; } = [];

    public IReadOnlyList<RangePlan> Ranges { get; init; } = [];

    public IReadOnlyList<InjectedFault> Disturbances { get; init; } = [];

    public RangeSyncOptions RangeOptions { get; init; } = new();

    public PeerPolicyOptions PeerOptions { get; init; } = new();

    public BlocklistOptions Access { get; init; } = new();

    /// <summary>The retention policy of all chains; null to retain everything.</summary>
    public RetentionPolicy? Keep { get; init; }

    /// <summary>The retention of receipts; null to retain them as long as their blocks.</summary>
    public RetentionPolicy? Receipts { get; init; }

    /// <summary>Chain following settings; null to run without head grains.</summary>
    public FollowOptions? Following { get; init; }

    /// <summary>The branch of each trusted source that is not on the canonical one, by its URL.</summary>
    public IReadOnlyDictionary<string, ulong> SourceBranches { get; init; } = new Dictionary<string, ulong>();

    /// <summary>The lowest height whose hash an op-node supplies. Before Isthmus, its client needs the block's state.</summary>
    public ulong OldestOutput { get; init; }

    /// <summary>The heights of the history source's blocks for the tags <c>safe</c> and <c>finalized</c>.</summary>
    public IReadOnlyDictionary<string, ulong> HistoryHeads { get; init; } = new Dictionary<string, ulong>();

    /// <summary>
    /// Adds the rest of the service at each start of the process; or null. The invariants of range sync are then not checked,
    /// because they assume a chain that reorgs at most once.
    /// </summary>
    public Action<GrainWorld>? Starting { get; init; }

    /// <summary>The scheduler of a larger simulation in which this process runs; or null.</summary>
    public EventScheduler? Clock { get; init; }

    /// <summary>The link to the other instance of an HA pair, or null.</summary>
    public IPairLink? Pair { get; init; }

    /// <summary>
    /// Activation height of a hardfork that is missing from the local config until <see cref="DisturbanceKind.CorrectRules"/>;
    /// null for none.
    /// </summary>
    public ulong? ForkMissingFrom { get; init; }

    /// <summary>The silo's memory budget in bytes.</summary>
    public long Budget { get; init; } = 128L << 20;

    /// <summary>Share of internal calls that are rejected, lost, delayed or left without a response.</summary>
    public double Loss { get; init; }

    /// <summary>Share of streams that are reset.</summary>
    public double Resets { get; init; }

    /// <summary>Capacity of the store writer's queue, in blocks.</summary>
    public int WriterQueueMax { get; init; } = 4_096;

    /// <summary>Duration of a commit, excluding the batching delay.</summary>
    public TimeSpan CommitTime { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Time limit for the run.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(30);

    public SimChain Chain(ulong id) => Chains.First(c => c.Id == id);
}
