using System.Text.Json.Serialization;

namespace OpSync.Codec.OpStack;

/// <summary>The rollup config keys that OpSync uses, in file format.</summary>
/// <remarks>
/// Unscheduled hardforks are written as null: null means not scheduled, whereas a missing key may be an oversight.
/// </remarks>
internal sealed class RollupConfigFile
{
    private bool _hasLagoonKey;

    public RollupConfigGenesis? Genesis { get; set; }

    public ulong? BlockTime { get; set; }

    [JsonPropertyName("l2_chain_id")]
    public RollupChainId? L2ChainId { get; set; }

    [JsonConverter(typeof(L1WindowJsonConverter))]
    public ulong? SeqWindowSize { get; set; }

    /// <summary>Challenge and resolve windows of alt-DA, in L1 blocks.</summary>
    [JsonConverter(typeof(L1WindowJsonConverter))]
    public ulong? AltDa { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? RegolithTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? CanyonTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? DeltaTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? EcotoneTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? FjordTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? GraniteTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? HoloceneTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? IsthmusTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? JovianTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? KarstTime { get; set; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public ulong? LagoonTime
    {
        get;
        set
        {
            field = value;
            _hasLagoonKey = true;
        }
    }

    /// <inheritdoc cref="ChainSpec.IsLagoonWithdrawn"/>
    internal bool IsLagoonWithdrawn => _hasLagoonKey && GetTime(Fork.Lagoon) is null;

    /// <summary>What <see cref="LagoonTime"/> was called before; read and never written.</summary>
    public ulong? InteropTime { get; set; }

    /// <summary>opBNB only; see <see cref="RollupVariants"/>.</summary>
    public ulong? VoltaTime { get; set; }

    /// <summary>opBNB only.</summary>
    public ulong? FourierTime { get; set; }

    /// <summary>Mantle only.</summary>
    public ulong? MantleSkadiTime { get; set; }

    /// <summary>Base only.</summary>
    public RollupConfigBase? Base { get; set; }

    public RollupConfigBlockTime?[]? OpsyncBlockTimes { get; set; }

    /// <summary>
    /// The legacy key predates Jovian and Karst, so some files have it without them. A hardfork requires all earlier ones, so the
    /// key is then ignored and the file remains valid.
    /// </summary>
    private ulong? UsableInteropTime => InteropTime >= KarstTime ? InteropTime : null;

    public ulong? GetTime(Fork fork) => fork switch
    {
        Fork.Regolith => RegolithTime,
        Fork.Canyon => CanyonTime,
        Fork.Delta => DeltaTime,
        Fork.Ecotone => EcotoneTime,
        Fork.Fjord => FjordTime,
        Fork.Granite => GraniteTime,
        Fork.Holocene => HoloceneTime,
        Fork.Isthmus => IsthmusTime,
        Fork.Jovian => JovianTime,
        Fork.Karst => KarstTime,
        Fork.Lagoon => LagoonTime ?? UsableInteropTime,
        Fork.Bedrock => throw new ArgumentOutOfRangeException(nameof(fork), fork, "The fork has no key in rollup.json."),
    };

    public void SetTime(Fork fork, ulong? time)
    {
        switch (fork)
        {
            case Fork.Regolith: RegolithTime = time; break;
            case Fork.Canyon: CanyonTime = time; break;
            case Fork.Delta: DeltaTime = time; break;
            case Fork.Ecotone: EcotoneTime = time; break;
            case Fork.Fjord: FjordTime = time; break;
            case Fork.Granite: GraniteTime = time; break;
            case Fork.Holocene: HoloceneTime = time; break;
            case Fork.Isthmus: IsthmusTime = time; break;
            case Fork.Jovian: JovianTime = time; break;
            case Fork.Karst: KarstTime = time; break;
            case Fork.Lagoon: LagoonTime = time; break;
            default: throw new ArgumentOutOfRangeException(nameof(fork), fork, "The fork has no key in rollup.json.");
        }
    }
}

/// <summary>The key <c>genesis</c>.</summary>
internal sealed class RollupConfigGenesis
{
    [JsonPropertyName("l1")]
    public RollupConfigBlock? L1 { get; set; }

    [JsonPropertyName("l2")]
    public RollupConfigBlock? L2 { get; set; }

    [JsonPropertyName("l2_time")]
    public ulong? L2Time { get; set; }
}

/// <summary>A block id.</summary>
internal sealed class RollupConfigBlock
{
    public string? Hash { get; set; }

    public ulong? Number { get; set; }
}

/// <summary>The key <c>base</c>. Only Denim changes how a block is read.</summary>
internal sealed class RollupConfigBase
{
    public ulong? Azul { get; set; }

    public ulong? Beryl { get; set; }

    public ulong? Cobalt { get; set; }

    public ulong? Denim { get; set; }
}

/// <summary>One change of the block time.</summary>
internal sealed class RollupConfigBlockTime
{
    [JsonRequired]
    public ulong FromNumber { get; set; }

    [JsonRequired]
    public ulong Milliseconds { get; set; }
}

/// <summary>Serializer code for the file, written at compile time.</summary>
[JsonSourceGenerationOptions(
    AllowDuplicateProperties = false,   // duplicate keys are ambiguous
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    WriteIndented = true)]
[JsonSerializable(typeof(RollupConfigFile))]
internal sealed partial class RollupConfigJson : JsonSerializerContext;
