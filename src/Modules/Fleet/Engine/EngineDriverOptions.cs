using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.PairRules;
using OpSync.Modules.Heads.Tip;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Options for driving an execution client.</summary>
internal sealed record EngineDriverOptions
{
    /// <summary>Whether OpSync or the client itself fetches missing blocks.</summary>
    public NodeSyncMode Mode { get; init; }

    /// <summary>The silo's recent signed blocks; null for a client that is held at an older block.</summary>
    public TipBuffer? Tip { get; init; }

    /// <summary>True if the client's heads can be checked against L1.</summary>
    public bool ChecksHeads { get; init; }

    /// <summary>Height of the genesis block. A client that reports it as finalized has not finalized any block yet.</summary>
    public ulong Genesis { get; init; }

    /// <summary>The genesis block, which replaces a dead tag of a client while no other block can; null if unknown.</summary>
    public BlockId? GenesisBlock { get; init; }

    /// <summary>Time between two blocks of the chain.</summary>
    public TimeSpan BlockTime { get; init; }

    /// <summary>True if the client had no other driver when that was last checked.</summary>
    public bool IsAlone { get; init; }

    /// <summary>True if the configuration declares OpSync the only driver, which disables standby and probes.</summary>
    public bool IsSoleDriver { get; init; }

    /// <summary>True if this is one instance of an HA pair.</summary>
    public bool IsPaired { get; init; }

    /// <summary>True if even a sole driver stands by until no other driver advances the client.</summary>
    public bool WatchesFirst => IsPaired;

    /// <summary>True if the driver does not check for another one before its first write.</summary>
    public bool StartsImmediately => IsSoleDriver && !WatchesFirst;

    /// <summary>
    /// Jitter from 0 to 1, different for each OpSync and client, so that one of two instances takes over first.
    /// </summary>
    public double Spread { get; init; }

    /// <summary>True if the previous driver handed the client over while it was active, as in a grain migration.</summary>
    public bool WasActive { get; init; }

    /// <summary>True if the previous driver was on standby. Taking over is then a failover.</summary>
    public bool WasStandby { get; init; }

    /// <summary>True if that standby was known to be for the op-node, and not for the other instance of an HA pair.</summary>
    public bool WasOpNodeIdentified { get; init; }

    /// <summary>A block that the client rejected before this driver started, or null.</summary>
    public BlockId? Refused { get; init; }

    /// <summary>Returns true for the height of a block before the Canyon hardfork.</summary>
    public Func<ulong, bool> IsBeforeCanyon { get; init; } = static _ => false;

    /// <summary>A failover that had no failback before this driver started, or null.</summary>
    public Failover? OpenFailover { get; init; }

    /// <summary>Receives each violation that <see cref="ForkchoiceGate"/> prevents. The default fails a test.</summary>
    public Action<string> OnViolation { get; init; } = static violation => throw new InvalidOperationException(violation);

    /// <summary>
    /// Blocks between forkchoice updates. After 128 without one, op-geth has dropped the state that it needs and returns SYNCING.
    /// </summary>
    public const int ForkchoiceInterval = 32;

    /// <summary>Longest batch for a client that has lost its safe or finalized block. It stays below those 128.</summary>
    public const int RestoringBatchMax = 120;

    /// <summary>Execution time after which a forkchoice update follows sooner, so that a slow client's head advances.</summary>
    public static readonly TimeSpan ForkchoiceDelayMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// In execution-layer mode, the lag in blocks above which EL sync starts again. Sending fewer blocks is faster than starting
    /// it.
    /// </summary>
    public ulong SelfSyncMin { get; init; } = 100_000;

    /// <summary>EL sync is abandoned if the client reports no stages and does not advance for this long.</summary>
    public static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(1);

    internal IClientOwnership CreateOwnership(DriverFailover failover, TipFollower tip) =>
        IsPaired ? new PairMember(this, failover, new ClientSurvey(tip)) : new SoleOwnership(failover);
}
