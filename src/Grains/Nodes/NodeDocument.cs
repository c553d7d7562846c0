using System.Globalization;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Nodes;

/// <summary>What the grain of a node persists.</summary>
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

    /// <summary>What its setup lacks, for people; null if nothing.</summary>
    public string? Lacks { get; set; }

    /// <summary>The ordinary RPC of an execution client, or null.</summary>
    public string? Rpc { get; set; }

    /// <summary>Where it is kept, as the setting says; null for the tip.</summary>
    public string? KeptAt { get; set; }

    /// <summary>True if somebody has paused it by itself.</summary>
    [JsonIgnore]
    public bool IsPaused { get; set; }

    /// <summary>When it was paused or resumed last.</summary>
    [JsonIgnore]
    public DateTimeOffset PausedAt { get; set; }

    /// <summary>When it goes on by itself; null for never.</summary>
    [JsonIgnore]
    public DateTimeOffset? PausedUntil { get; set; }

    /// <summary>Why it was paused, if somebody said so.</summary>
    [JsonIgnore]
    public string PausedFor { get; set; } = "";

    /// <summary>The former four as they are written down.</summary>
    public IndividualPause? Own
    {
        get => new IndividualPause(IsPaused, PausedAt, PausedUntil, PausedFor);
        set
        {
            if (value is not var (isPaused, at, until, reason)) return;
            (IsPaused, PausedAt, PausedUntil, PausedFor, _hasIndividualPause) = (isPaused, at, until, reason, true);
        }
    }

    /// <summary>What silos of a former version read: they know no other reason to leave a node alone.</summary>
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
        get => HasSupernode || IsPaused && PausedUntil is null ? null
            : IsPaused && !(PausedWithAll?.Until > PausedUntil) ? PausedUntil : PausedWithAll?.Until;
        set => PausedUntil = _hasIndividualPause ? PausedUntil : value;
    }

    /// <inheritdoc cref="FormerIsPaused"/>
    [JsonPropertyName("PausedFor")]
    public string FormerPausedFor { get => PausedFor; set => PausedFor = _hasIndividualPause ? PausedFor : value; }

    /// <summary>True if it was resumed by itself, and not only when a pause ran out.</summary>
    public bool IsResumed { get; set; }

    /// <summary>The pause of all nodes, as long as it counts for this one; or null.</summary>
    public NodePause? PausedWithAll { get; set; }

    /// <summary>True if it is to get nothing.</summary>
    [JsonIgnore]
    public bool IsHalted => IsPaused || PausedWithAll is not null;

    /// <summary>How long it is paused, and why, for people.</summary>
    [JsonIgnore]
    public string PauseText => (IsPaused, PausedUntil, PausedWithAll) switch
    {
        (true, null, _) => "",
        (true, { } until, null) => FormatPause(until, PausedFor),
        (true, { } until, { } all) when until > all.Until => FormatPause(until, PausedFor),
        (_, _, { } all) => FormatPause(all.Until, all.Why),
        _ => "",
    };

    /// <summary>Its head when this was written: for people, while it does not answer. Where to go on, the node says.</summary>
    public BlockId? Head { get; set; }

    /// <summary>The block that it called invalid.</summary>
    public BlockId? Refused { get; set; }

    /// <summary>How often it came back after it could not be reached.</summary>
    public int Returns { get; set; }

    /// <summary>True if nobody else drove it when this was written: the next start looks on for a shorter time.</summary>
    public bool IsAlone { get; set; }

    /// <summary>True if an op-supernode drives it: then nobody else may.</summary>
    public bool HasSupernode { get; set; }

    /// <summary>Rises with each activation that commands the node.</summary>
    public long Epoch { get; set; }

    private static string FormatPause(DateTimeOffset until, string reason) =>
        string.Create(CultureInfo.InvariantCulture, $"Until {until.UtcDateTime:yyyy-MM-dd HH:mm} UTC. {reason}").TrimEnd();
}

/// <summary>A pause by name, or the end of one.</summary>
internal sealed record IndividualPause(bool IsPaused, DateTimeOffset At, DateTimeOffset? Until, string Why);

/// <summary>A pause that ends by itself.</summary>
internal sealed record NodePause(DateTimeOffset Begun, DateTimeOffset Until, string Why);

/// <summary>What the grain with the names of all nodes persists.</summary>
internal sealed class NodeRegistryDocument : IDocument
{
    public static int CurrentVersion => 1;

    public List<string> Names { get; set; } = [];
}
