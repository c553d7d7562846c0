using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;

namespace OpSync.Gateway.Json;

/// <summary>Summary of a chain.</summary>
internal sealed record ChainJson
{
    public required ulong ChainId { get; init; }

    public required string Name { get; init; }

    /// <summary>Highest stored block of a run, or null if nothing is stored.</summary>
    [JsonRequired] public BlockId? Stored { get; init; }

    /// <summary>Safe head as reported by a trusted source, or null.</summary>
    [JsonRequired] public BlockId? Safe { get; init; }

    /// <summary>
    /// Latest block that the trusted source derived from L1, if reported. With interop, <c>safe</c> stays below it until other
    /// chains catch up.
    /// </summary>
    public BlockId? LocalSafe { get; init; }

    /// <summary>Finalized head as reported by a trusted source, or null.</summary>
    [JsonRequired] public BlockId? Finalized { get; init; }

    /// <summary>Why the finalized head waits, or a notice that it needs no proof. Omitted if neither applies.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? FinalityWait { get; init; }

    [JsonRequired] public ulong Blocks { get; init; }

    [JsonRequired] public int Anchors { get; init; }

    [JsonRequired] public int OpenRanges { get; init; }

    /// <summary>Open requests to the route /stream, on all gateways; absent if unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public int? OpenStreams { get; init; }

    /// <summary>The work that the default list of ranges omits; absent if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public FetchingJson? Fetching { get; init; }

    [JsonRequired] public int Peers { get; init; }

    [JsonRequired] public int UsablePeers { get; init; }

    /// <summary>Peers that gossip new blocks but serve no missing ones; omitted if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public int GossipOnlyPeers { get; init; }

    /// <summary>Why the chain's status is unavailable, or null if it is available.</summary>
    public string? Problem { get; init; }

    /// <summary>Sync status relative to the tip, or null if unavailable.</summary>
    [AllowedValues("off", "waiting", "behind", "caughtUp", "live")]
    public string? State { get; init; }

    /// <summary>Explanation of the state and a suggested action, or null.</summary>
    public string? Note { get; init; }

    /// <summary>Latest trusted block, whether stored or not, or null.</summary>
    public HeadJson? Unsafe { get; init; }

    /// <summary>Height from which the chain is kept contiguous, or null.</summary>
    public ulong? From { get; init; }

    /// <summary>Blocks missing between <c>from</c> and <c>unsafe</c>, as far as known.</summary>
    public ulong? Missing { get; init; }

    /// <summary>Age of the <c>unsafe</c> block in seconds. Omitted from events.</summary>
    public long? Lag { get; init; }

    /// <summary>
    /// Scheduled time of the highest contiguously stored block. Null if there is none or the chain is not followed.
    /// </summary>
    public DateTimeOffset? StoredAt { get; init; }

    /// <summary>Whether a trusted source is responding; null if none is configured.</summary>
    public bool? SourceAnswers { get; init; }

    /// <summary>Each trusted source; null if there is none.</summary>
    public SourceJson[]? Sources { get; init; }

    /// <summary>The signer of the chain's new blocks, or null if there is none.</summary>
    public SignerJson? Signer { get; init; }

    /// <summary>Storage usage and estimated time until the disk is full, or null if unavailable. Omitted from events.</summary>
    public StoreReport? Store { get; init; }

    /// <summary>The state being downloaded, or else the one that ended last, or null. The states route lists all.</summary>
    public StateReport? StateSync { get; init; }
}

/// <summary>The blocks that OpSync is fetching for streams and for itself.</summary>
internal sealed record FetchingJson
{
    /// <summary>Blocks stored per second, over the last few seconds.</summary>
    public required double BlocksPerSecond { get; init; }

    /// <summary>The open automatic ranges, lowest first.</summary>
    public required AutomaticRangeJson[] Ranges { get; init; }
}

/// <summary>An open range that no caller has posted.</summary>
internal sealed record AutomaticRangeJson
{
    /// <summary>What needs the blocks: streams, the chain's heads, a node, or a request for one block.</summary>
    [AllowedValues("chunk", "headGap", "nodeBackfill", "onDemand")]
    public required string Kind { get; init; }

    public required ulong First { get; init; }

    public required ulong Last { get; init; }

    /// <summary>True if the range is not progressing.</summary>
    public required bool Stalled { get; init; }
}

/// <summary>Details of a chain.</summary>
internal sealed record ChainDetailJson
{
    public required ChainJson Chain { get; init; }

    public required BlockId Genesis { get; init; }

    /// <summary>Highest first, at most 100; the list of anchors has all.</summary>
    public required AnchorJson[] Anchors { get; init; }

    /// <summary>Ascending, at most 1,000 runs, the highest ones.</summary>
    public required IslandJson[] Islands { get; init; }

    /// <summary>Total number of contiguous runs.</summary>
    public required int IslandCount { get; init; }

    /// <summary>Trusted sources of the safe and finalized heads; empty if none are configured.</summary>
    public required SourceJson[] Sources { get; init; }

    /// <summary>The latest reorgs, oldest first, at most 16.</summary>
    // The source generator ignores the default of an init property.
    public ReorganisationJson[] Reorganisations { get; set; } = [];

    public required string[] OpenRanges { get; init; }

    public required string[] Peers { get; init; }

    public required string[] UsablePeers { get; init; }
}

/// <summary>A trusted source of a chain.</summary>
internal sealed record SourceJson
{
    public const string ProofEvidence = "proof";
    public const string InferenceEvidence = "inference";

    /// <summary>The type of this entry.</summary>
    [AllowedValues("opNode", "execution", "supernode")]
    public required string Kind { get; init; }

    /// <summary>Host and port of the source.</summary>
    public required string Host { get; init; }

    /// <summary>Why the source is excluded from the quorum, or null if it is included.</summary>
    public required string? Problem { get; init; }

    /// <summary>The safe head that the source reports; omitted if it is unknown.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public BlockId? Safe { get; init; }

    /// <summary>
    /// How its finalized head is confirmed: by its <c>optimism_safeHeadAtL1Block</c>, or from the history of its reports. Omitted
    /// until it has responded.
    /// </summary>
    [AllowedValues(ProofEvidence, InferenceEvidence)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Evidence { get; init; }

    /// <summary>True for an op-node that would serve a proof with <c>--safedb.path</c>; otherwise omitted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] public bool LacksSafeHeadDatabase { get; init; }

    /// <summary>Why its proof of finality cannot be used; omitted if it can, or if it serves none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? ProofProblem { get; init; }
}

/// <summary>The latest trusted block.</summary>
internal sealed record HeadJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }

    /// <summary>Unix time in seconds.</summary>
    public required ulong Timestamp { get; init; }
}

/// <summary>The signer of a chain's new blocks.</summary>
internal sealed record SignerJson
{
    public required string Address { get; init; }

    /// <summary>Where the address was learned, or null.</summary>
    [AllowedValues("configuration", "network", "L1")]
    public required string? From { get; init; }

    /// <summary>When L1 last confirmed it; null if it does not come from there.</summary>
    public required DateTimeOffset? ReadAt { get; init; }
}

/// <summary>A reorg: blocks were replaced by others at the same heights.</summary>
internal sealed record ReorganisationJson
{
    /// <summary>Name of the chain.</summary>
    public required string Chain { get; init; }

    /// <summary>Increases with each reorg of the chain.</summary>
    public required long Sequence { get; init; }

    /// <summary>Lowest height whose block was replaced.</summary>
    public required ulong First { get; init; }

    /// <summary>The old head.</summary>
    public required BlockId Left { get; init; }

    /// <summary>The new head.</summary>
    public required BlockId Taken { get; init; }

    public required DateTimeOffset At { get; init; }
}
