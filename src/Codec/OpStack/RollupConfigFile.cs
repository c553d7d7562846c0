using System.Text.Json.Serialization;

namespace OpSync.Codec.OpStack;

/// <summary>The keys of a rollup configuration that are used, as they stand in the file.</summary>
/// <remarks>Forks are written without a time too: null says that none is planned, and a missing key that nobody thought of it.</remarks>
internal sealed class RollupConfigFile
{
    public RollupConfigGenesis? Genesis { get; set; }

    public ulong? BlockTime { get; set; }

    [JsonPropertyName("l2_chain_id")]
    public RollupChainId? L2ChainId { get; set; }

    [JsonConverter(typeof(L1WindowJsonConverter))]
    public ulong? SeqWindowSize { get; set; }

    /// <summary>Blocks to challenge and to resolve data that lies outside of L1.</summary>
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
    public ulong? LagoonTime { get; set; }

    /// <summary>What <see cref="LagoonTime"/> was called before; read and never written.</summary>
    public ulong? InteropTime { get; set; }

    /// <summary>Of opBNB; see <see cref="RollupVariants"/>.</summary>
    public ulong? VoltaTime { get; set; }

    /// <summary>Of opBNB.</summary>
    public ulong? FourierTime { get; set; }

    /// <summary>Of Mantle.</summary>
    public ulong? MantleSkadiTime { get; set; }

    /// <summary>Of Base.</summary>
    public RollupConfigBase? Base { get; set; }

    public RollupConfigBlockTime?[]? OpsyncBlockTimes { get; set; }

    /// <summary>The old key is older than Jovian and Karst, so files have it without them. A fork needs all earlier ones: there the key
    /// is ignored, so that the file can still be read.</summary>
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
        _ => throw new ArgumentOutOfRangeException(nameof(fork), fork, "No key of the file."),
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
            default: throw new ArgumentOutOfRangeException(nameof(fork), fork, "No key of the file.");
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
    AllowDuplicateProperties = false,   // of two values for one key nobody can tell which was meant
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    WriteIndented = true)]
[JsonSerializable(typeof(RollupConfigFile))]
internal sealed partial class RollupConfigJson : JsonSerializerContext;
