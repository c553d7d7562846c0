using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;

namespace OpSync.Contracts.Nodes;

/// <summary>Status of a node that OpSync keeps at the tip.</summary>
/// <remarks>Sent between grains and served as JSON, like <see cref="RangeReport"/>.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.node-report")]
public sealed record NodeReport
{
    /// <summary>A node whose head is late by less than this many seconds is at the tip.</summary>
    public const double AtTipLateSecondsMax = 10;

    /// <summary>Node name.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>The node's chain id.</summary>
    [Id(1)] public required ulong ChainId { get; init; }

    /// <summary>The API through which the node receives blocks.</summary>
    [AllowedValues("engine", "opNode")]
    [Id(2), JsonRequired, JsonConverter(typeof(EnumText<NodeKind>))] public NodeKind Kind { get; init; }

    /// <summary>Scheme, host and port. Path and user info are omitted because they may contain API keys.</summary>
    [Id(3)] public required string Address { get; init; }

    /// <summary>Whether OpSync or the client itself fetches blocks when the client is far behind.</summary>
    [AllowedValues("consensus-layer", "execution-layer")]
    [Id(4), JsonRequired, JsonConverter(typeof(SyncModeText))] public NodeSyncMode SyncMode { get; init; }

    /// <summary>True if the node is defined in the configuration.</summary>
    [Id(5), JsonRequired, JsonPropertyName("configured")] public bool IsConfigured { get; init; }

    /// <inheritdoc cref="NodeSetup.HasStartupGrace"/>
    [Id(60), JsonIgnore] public bool HasStartupGrace { get; init; }

    /// <summary>True if the fleet-wide pause is the only pause of this node.</summary>
    [Id(120), JsonIgnore] public bool IsPausedWithFleet { get; init; }

    /// <summary>Current status.</summary>
    [AllowedValues("starting", "syncing", "atTip", "ahead", "waiting", "unreachable", "refusing", "stopped", "paused", "standby")]
    [Id(6), JsonRequired, JsonConverter(typeof(EnumText<NodeState>))] public NodeState State { get; init; }

    /// <see cref="Note"/>, or an empty string.
    [Id(7), JsonIgnore] public string Text { get; init; } = "";

    /// <summary>Reason for the state and suggested action; or null.</summary>
    [JsonRequired] public string? Note { get => Text.Length > 0 ? Text : null; init => Text = value ?? ""; }

    /// <summary>When this state began.</summary>
    [Id(8), JsonRequired] public DateTimeOffset Since { get; init; }

    /// <summary>The node's last known head.</summary>
    [Id(9), JsonRequired] public BlockId? Head { get; init; }

    /// <summary>The safe head that the node last reported or accepted; null if it has none or does not report it.</summary>
    [Id(30), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public BlockId? Safe { get; init; }

    /// <summary>The finalized head, with the same semantics as <see cref="Safe"/>.</summary>
    [Id(31), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public BlockId? Finalized { get; init; }

    /// <summary>The latest stored block that is available for the node.</summary>
    [Id(10), JsonRequired] public BlockId? Top { get; init; }

    /// <summary>Height of the chain's latest known block, stored or not; null if none is known.</summary>
    [Id(14), JsonIgnore] public ulong? Newest { get; init; }

    /// <summary>Number of blocks between the node's head and the latest known block.</summary>
    [JsonRequired]
    public ulong? Behind
    {
        get => this is { Head: { } head, Top: { } top }
            ? Math.Max(Math.Max(top.Number, Newest ?? 0), head.Number) - head.Number : null;
        init => Newest = Head?.Number + value;
    }

    /// <summary>
    /// Wall-clock age of the node's head in seconds; null if unknown. Use this for freshness checks. Events omit it: see
    /// <see cref="HeadAt"/>.
    /// </summary>
    [Id(11), JsonRequired, JsonPropertyName("lag")] public double? LagSeconds { get; init; }

    /// <summary>Scheduled time of the node's head block; null if unknown.</summary>
    [Id(15)] public DateTimeOffset? HeadAt { get; init; }

    /// <summary>The configured lagging head at which the node is held; null for the tip.</summary>
    [Id(27), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? KeptAt { get; init; }

    /// <summary>
    /// Seconds by which the node's head is older than expected. Unlike the head's age, this does not grow for a client held at a
    /// lagging head or on a chain that is not followed.
    /// </summary>
    [Id(28), JsonIgnore] public double? LateSeconds { get => field ?? LagSeconds; init; }

    /// <summary>Number of blocks that the node should receive and does not have yet; null if unknown.</summary>
    [JsonIgnore]
    public ulong? Missing => this switch
    {
        { KeptAt: null } => Behind,
        { Head: { } head, Top: { } top } => Math.Max(top.Number, head.Number) - head.Number,
        _ => null,
    };

    /// <summary>True while the node is not responding, regardless of its state: a paused node can also be unreachable.</summary>
    [Id(29), JsonIgnore] public bool IsSilent { get => field || State == NodeState.Unreachable; init; }

    /// <summary>Recent rate at which the head advanced, in blocks per second.</summary>
    [Id(12), JsonRequired] public double BlocksPerSecond { get; init => field = Math.Round(value, 1); }

    /// <summary>
    /// True if the node's heads are checked against L1; false if sync starts from the node's own head. A configured trusted
    /// source takes precedence.
    /// </summary>
    [Id(13), JsonRequired] public bool ChecksHeads { get; init; }

    /// <summary>Number of calls that got no response or an HTTP error since this silo took over the node.</summary>
    [Id(16), JsonIgnore] public long FailedCalls { get; init; }

    /// <summary>Number of inconsistent forkchoice hashes that were withheld since this silo took over the node.</summary>
    [Id(190), JsonIgnore] public long ForkchoiceViolations { get; init; }

    /// <summary>The node's resolved IP address and port; null if unknown. Two names may resolve to the same node.</summary>
    [Id(17), JsonIgnore] public string? Server { get; init; }

    /// <summary>Opaque keys of the node's ports, which two nodes of one client share. Null if unknown.</summary>
    [Id(160), JsonIgnore] public string[]? EndpointKeys { get; init; }

    /// <summary>Client implementation and version; null if not reported.</summary>
    [Id(18), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Version { get; init; }

    /// <summary>Activation times of the hardforks that the node knows, in Unix seconds; null if not reported.</summary>
    [Id(19), JsonIgnore] public ulong[]? ForkTimes { get; init; }

    /// <summary>An execution client's recent execution time per block, in seconds; null if unknown.</summary>
    [Id(21), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? BlockSeconds { get; init => field = value is { } seconds ? Math.Round(seconds, 3) : null; }

    /// <summary>
    /// The node's reported head, executed head, invalid block and unavailable information; null if nothing is known.
    /// </summary>
    [Id(22), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public NodeFactsReport? Facts { get; init; }

    /// <summary>Hardforks that the node has seen announced on L1, whether or not it is ready for them.</summary>
    [Id(25), JsonIgnore] public AnnouncedUpgrade[] Announced { get; init; } = [];

    /// <summary>True if the node's regular JSON-RPC endpoint is also configured.</summary>
    [Id(26), JsonIgnore] public bool HasRpc { get; init; }

    /// <summary>The peer ID that the node's <c>rpc</c> URL would have as an RPC endpoint; omitted without that URL.</summary>
    [Id(230), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? RpcId { get; init; }

    /// <summary>True while the stages of an execution-layer sync reach new highs. The head does not move meanwhile.</summary>
    [Id(40), JsonIgnore] public bool IsElSyncAdvancing { get; init; }

    /// <summary>
    /// True if the node is reachable but one call has been pending for so long that only a restart will end it.
    /// </summary>
    [Id(20), JsonIgnore] public bool IsStuck { get; init; }

    /// <summary>True while a call has been pending for several seconds, so that the node may be hanging.</summary>
    [Id(41), JsonIgnore] public bool HasSlowCall { get; init; }

    /// <summary>
    /// The latest failover from another driver to OpSync; null if there was none. A restart keeps it only until its failback.
    /// </summary>
    [Id(32), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public FailoverReport? Failover { get; init; }

    /// <summary>
    /// Number of times in the last 10 minutes that the node came back after being unreachable. Several indicate a crash loop.
    /// </summary>
    [Id(33), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public int RecentRestarts { get; init; }

    /// <summary>In an HA pair, the program that advances a client that OpSync may drive; otherwise null.</summary>
    [AllowedValues(null, "unknown", "thisInstance", "otherInstance", "opNode")]
    [Id(110), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonConverter(typeof(EnumText<PairDriver>))]
    public PairDriver? DrivenBy { get; init; }

    /// <summary>For a paused node of an HA pair, true if the other instance sends it no blocks either; otherwise null.</summary>
    [Id(111), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonPropertyName("pauseConfirmed")]
    public bool? IsPauseConfirmed { get; init; }

    /// <summary>True if another program changes the client's heads, although OpSync is configured as its only driver.</summary>
    [Id(112), JsonIgnore] public bool HasSecondDriver { get; init; }

    /// <summary>True if this instance is part of an HA pair.</summary>
    [Id(113), JsonIgnore] public bool IsPaired { get; init; }

    /// <summary>Name of the silo that drives the node; null outside a cluster.</summary>
    [Id(42), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Silo { get; init; }

    /// <summary>The node's configured driver, <c>opsync</c>, <c>op-supernode</c> or <c>observe</c>; null for any.</summary>
    [Id(43), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Driver { get; init; }

    /// <summary>True if the node is in observe mode.</summary>
    [JsonIgnore] public bool IsObserved => Driver == NodeSetup.Observe;

    /// <summary>Changes whenever the node's settings may have changed. Null if they cannot be read.</summary>
    [Id(130), JsonIgnore] public Guid? SettingsRevision { get; init; }

    /// <summary>The latest stall of an observed client; or null.</summary>
    [Id(100), JsonIgnore] public NodeStallReport? Stall { get; init; }

    /// <summary>The latest comparison of a client's finalized chain with OpSync's; or null.</summary>
    [Id(101), JsonIgnore] public FinalityComparison? Finality { get; init; }

    /// <summary>Result of the health check with its default limits, as this instance observes it; or null.</summary>
    [AllowedValues(
        null, "unknown", "serving", "behind", "noHead", "unreachable", "rpcClosed", "excludedBranch", "drained", "restarting")]
    [Id(44), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonConverter(typeof(EnumText<ServingStatus>))]
    public ServingStatus? Serving { get; init; }

    /// <summary>True if the node fails that check, but passes it with <c>failOpen=true</c>; omitted otherwise.</summary>
    [Id(144), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool PassesByFailOpen { get; init; }

    /// <summary>Status of an execution client's regular JSON-RPC port; omitted if it is unknown.</summary>
    [AllowedValues("responding", "closed", "mismatch")]
    [Id(45), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault), JsonConverter(typeof(EnumText<RpcPortStatus>))]
    public RpcPortStatus RpcPort { get; init; }

    /// <summary>True if the node rejects OpSync's credentials.</summary>
    [Id(46), JsonIgnore] public bool IsUnauthorized { get; init; }

    /// <summary>The head that the RPC port reports while the Engine API cannot be read; or null.</summary>
    [Id(47), JsonIgnore] public RpcHeadReport? RpcHead { get; init; }

    /// <summary>Age in seconds of the head that the node's sidecar has just reported; or null.</summary>
    [Id(231), JsonIgnore] public double? SidecarLagSeconds { get; init; }

    /// <summary>True if the node's head is on a non-canonical branch.</summary>
    [Id(48), JsonIgnore] public bool IsOnExcludedBranch { get; init; }

    /// <inheritdoc cref="ReplicaObservation.IsReorgedOut"/>
    [Id(140), JsonIgnore] public bool IsReorgedOut { get; init; }

    /// <inheritdoc cref="ReplicaObservation.IsRpcFailing"/>
    [Id(141), JsonIgnore] public bool IsRpcFailing { get; init; }

    /// <summary>True if the last poll of the RPC port failed. <see cref="IsRpcFailing"/> needs several.</summary>
    [Id(210), JsonIgnore] public bool MayRpcBeFailing { get; init; }

    /// <inheritdoc cref="ReplicaObservation.IsRpcRateLimited"/>
    [Id(143), JsonIgnore] public bool IsRpcRateLimited { get; init; }

    /// <summary>True if the node is configured as taking no user traffic; omitted otherwise.</summary>
    [Id(142), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesNoTraffic { get; init; }

    /// <summary>True if the node is at the tip, whichever program drives it. It is briefly busy with each block.</summary>
    [JsonIgnore]
    public bool IsAtTip => State is NodeState.AtTip or NodeState.Ahead
        || (LateSeconds < AtTipLateSecondsMax && State is NodeState.Syncing or NodeState.Waiting or NodeState.Standby);
}

/// <summary>The head of a client's RPC port, with its ages as in <see cref="NodeReport"/>.</summary>
[GenerateSerializer, Immutable, Alias("opsync.rpc-head-report")]
public sealed record RpcHeadReport(
    [property: Id(0)] BlockId Block, [property: Id(1)] double? LagSeconds, [property: Id(2)] double? LateSeconds);

/// <summary>A failover: the client's own driver stopped, and OpSync took over.</summary>
[GenerateSerializer, Immutable, Alias("opsync.failover-report")]
public sealed record FailoverReport
{
    /// <summary>Number of failovers, including this one. A restart after a failback resets it.</summary>
    [Id(0), JsonRequired] public int Count { get; init; }

    /// <summary>When OpSync took over.</summary>
    [Id(1), JsonRequired] public DateTimeOffset At { get; init; }

    /// <summary>Height at which the client's head had stalled.</summary>
    [Id(2), JsonRequired] public ulong Block { get; init; }

    /// <summary>Name of the configured op-node on the client's host, if it stopped too; otherwise null.</summary>
    [Id(3), JsonRequired] public string? Driver { get; init; }

    /// <summary>When the other driver was back and OpSync returned to standby; null while OpSync still drives.</summary>
    [Id(4), JsonRequired] public DateTimeOffset? FailbackAt { get; init; }

    /// <summary>Height of the client's head at the failback; null while OpSync still drives.</summary>
    [Id(5), JsonRequired] public ulong? FailbackBlock { get; init; }

    /// <summary>In an HA pair, true if the other instance stopped and false if the op-node did; null if unknown.</summary>
    [Id(110), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), JsonPropertyName("fromPair")]
    public bool? IsFromPair { get; init; }
}

/// <summary>A hardfork announced on L1.</summary>
/// <param name="Name">Name used on L1.</param>
/// <param name="Time">Activation time in Unix seconds.</param>
[GenerateSerializer, Immutable, Alias("opsync.announced-upgrade")]
public sealed record AnnouncedUpgrade([property: Id(0)] string Name, [property: Id(1)] ulong Time);
