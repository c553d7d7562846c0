using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>How an execution client is driven.</summary>
public sealed record EngineDriverOptions
{
    /// <summary>Who fetches the blocks.</summary>
    public NodeSyncMode Mode { get; init; }

    /// <summary>True if L1 can be asked which heads of the client it supports.</summary>
    public bool ChecksHeads { get; init; }

    /// <summary>The genesis block. A client whose finalized block this is has finalized nothing yet.</summary>
    public ulong Genesis { get; init; }

    /// <summary>Time between two blocks of the chain.</summary>
    public TimeSpan BlockTime { get; init; }

    /// <summary>True if nobody else drove the client when this was looked at last.</summary>
    public bool IsAlone { get; init; }

    /// <summary>True if the configuration declares OpSync the only driver, which disables standby and probes.</summary>
    public bool IsSoleDriver { get; init; }

    /// <summary>From 0 to 1, another number for each OpSync: of two that wait for one client, one takes over first.</summary>
    public double Spread { get; init; }

    /// <summary>A block that the client called invalid before this process began, or null.</summary>
    public BlockId? Refused { get; init; }

    /// <summary>Blocks after which the client hears of its new head. After 128 without that, op-geth has forgotten the state it
    /// needs, and answers SYNCING to everything.</summary>
    public const int ForkchoiceInterval = 32;

    /// <summary>In execution-layer mode, a client that is farther behind fetches by itself again. What is nearer is handed over
    /// faster than it starts.</summary>
    public ulong SelfSyncMin { get; init; } = 100_000;

    /// <summary>A client that fetches by itself, reports no stages and does not move for this long gets the blocks handed
    /// over.</summary>
    public static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(1);
}
