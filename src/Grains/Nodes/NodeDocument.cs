using System.Globalization;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>Persisted state of a node grain.</summary>
internal sealed record NodeDocument : IDocument
{
    private bool _hasIndividualPause;   // written by this version or a later one

    public static int CurrentVersion => 1;

    /// <summary>Chain; 0 if the node was removed.</summary>
    public ulong ChainId { get; set; }

    public NodeKind Kind { get; set; }

    public string Url { get; set; } = "";

    public byte[]? JwtSecret { get; set; }

    public NodeSyncMode SyncMode { get; set; }

    public bool SkipsStartCheck { get; set; }

    public bool IsConfigured { get; set; }

    /// <summary>
    /// True if a command added the node before the configuration defined it. Stays true after its entry is deleted, until a
    /// command changes the node.
    /// </summary>
    public bool WasAddedByCommand { get; set; }

    /// <summary>Human-readable description of what the setup is missing; or null.</summary>
    public string? Lacks { get; set; }

    /// <summary>The regular JSON-RPC URL of an execution client, or null.</summary>
    public string? Rpc { get; set; }

    /// <summary>The configured lagging head at which the node is held; null for the tip.</summary>
    public string? KeptAt { get; set; }

    /// <summary>True if an operator has paused the node individually.</summary>
    [JsonIgnore]
    public bool IsPaused { get; set; }

    /// <summary>When the node was last paused or resumed.</summary>
    [JsonIgnore]
    public DateTimeOffset PausedAt { get; set; }

    /// <summary>When the node resumes automatically; null for never.</summary>
    [JsonIgnore]
    public DateTimeOffset? PausedUntil { get; set; }

    /// <summary>Reason for the pause, if one was given.</summary>
    [JsonIgnore]
    public string PausedFor { get; set; } = "";

    /// <summary>Persisted form of the four properties above.</summary>
    public IndividualPause? Own
    {
        get => new IndividualPause(IsPaused, PausedAt, PausedUntil, PausedFor);
        set
        {
            if (value is not var (isPaused, at, until, reason)) return;
            IsPaused = isPaused;
            PausedAt = at;
            PausedUntil = until;
            PausedFor = reason;
            _hasIndividualPause = true;
        }
    }

    /// <summary>Pause state for older silos, for which a pause is the only reason not to drive a node.</summary>
    [JsonPropertyName("IsPaused")]
    public bool FormerIsPaused { get => IsHalted || HasSupernode; set => IsPaused = _hasIndividualPause ? IsPaused : value; }

    /// <inheritdoc cref="FormerIsPaused"/>
    [JsonPropertyName("PausedAt")]
    public DateTimeOffset FormerPausedAt
    {
        get => IsPaused ? PausedAt : PausedWithAll?.Begun ?? PausedAt;
        set => PausedAt = _hasIndividualPause ? PausedAt : value;
    }

    /// <inheritdoc cref="FormerIsPaused"/>
    [JsonPropertyName("PausedUntil")]
    public DateTimeOffset? FormerPausedUntil
    {
        get => HasSupernode || (IsPaused && PausedUntil is null) ? null
            : IsPaused && !(PausedWithAll?.Until > PausedUntil) ? PausedUntil : PausedWithAll?.Until;
        set => PausedUntil = _hasIndividualPause ? PausedUntil : value;
    }

    /// <inheritdoc cref="FormerIsPaused"/>
    [JsonPropertyName("PausedFor")]
    public string FormerPausedFor { get => PausedFor; set => PausedFor = _hasIndividualPause ? PausedFor : value; }

    /// <summary>True if the node was resumed explicitly, rather than by the expiry of a pause.</summary>
    public bool IsResumed { get; set; }

    /// <summary>The fleet-wide pause, while it applies to this node; or null.</summary>
    public NodePause? PausedWithAll { get; set; }

    /// <summary>When an operator ended a fleet-wide pause for this node alone; null if a new one has begun since.</summary>
    public DateTimeOffset? ExemptSince { get; set; }

    /// <summary>True if the node must not be sent anything.</summary>
    [JsonIgnore]
    public bool IsHalted => IsPaused || PausedWithAll is not null;

    /// <summary>Human-readable end time and reason of the pause.</summary>
    [JsonIgnore]
    public string PauseText => (IsPaused, PausedUntil, PausedWithAll) switch
    {
        (true, null, _) => "",
        (true, { } until, null) => FormatPause(until, PausedFor),
        (true, { } until, { } all) when until > all.Until => FormatPause(until, PausedFor),
        (_, _, { } all) => FormatPause(all.Until, all.Why),
        _ => "",
    };

    /// <summary>
    /// The node's head at the time of writing, displayed while it is unreachable. Sync resumes from the head that the node
    /// reports.
    /// </summary>
    public BlockId? Head { get; set; }

    /// <summary>The block for which the node returned INVALID.</summary>
    public BlockId? Refused { get; set; }

    /// <summary>Number of times the node recovered after being unreachable.</summary>
    public int Returns { get; set; }

    /// <summary>
    /// True if the node had no other driver at the time of writing, which shortens the standby period on the next start.
    /// </summary>
    public bool IsAlone { get; set; }

    /// <summary>The latest failover, until its failback. A restart must not resolve its incident.</summary>
    public Failover? OpenFailover { get; set; }

    /// <summary>True if the node is driven by an op-supernode, which must be its only driver.</summary>
    public bool HasSupernode { get; set; }

    /// <summary>
    /// True if the configuration declares OpSync the only driver. <see cref="IsAlone"/> is only an observation.
    /// </summary>
    public bool IsSoleDriver { get; set; }

    /// <summary>Fencing epoch: increases with each activation that drives the node.</summary>
    public long Epoch { get; set; }

    private static string FormatPause(DateTimeOffset until, string reason) =>
        string.Create(CultureInfo.InvariantCulture, $"Until {until.UtcDateTime:yyyy-MM-dd HH:mm} UTC. {reason}").TrimEnd();
}

/// <summary>An individual node's pause, or its end.</summary>
internal sealed record IndividualPause(bool IsPaused, DateTimeOffset At, DateTimeOffset? Until, string Why);

/// <summary>A pause with an expiry time.</summary>
internal sealed record NodePause(DateTimeOffset Begun, DateTimeOffset Until, string Why);

/// <summary>Persisted state of the node registry grain.</summary>
internal sealed class NodeRegistryDocument : IDocument
{
    public static int CurrentVersion => 1;

    public List<string> Names { get; set; } = [];
}
