using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;

namespace OpSync.Gateway.Json;

/// <summary>A chain in short.</summary>
internal sealed record ChainJson
{
    public required ulong ChainId { get; init; }

    public required string Name { get; init; }

    /// <summary>Highest stored block of a run, or null if nothing is stored.</summary>
    [JsonRequired] public BlockId? Stored { get; init; }

    /// <summary>Safe head as a trusted source told it, or null.</summary>
    [JsonRequired] public BlockId? Safe { get; init; }

    /// <summary>Newest block that the trusted source derived from L1, if it says so. With interop <c>safe</c> waits below it for
    /// other chains.</summary>
    public BlockId? LocalSafe { get; init; }

    /// <summary>Finalized head as a trusted source told it, or null.</summary>
    [JsonRequired] public BlockId? Finalized { get; init; }

    [JsonRequired] public ulong Blocks { get; init; }

    [JsonRequired] public int Anchors { get; init; }

    [JsonRequired] public int OpenRanges { get; init; }

    [JsonRequired] public int Peers { get; init; }

    [JsonRequired] public int UsablePeers { get; init; }

    /// <summary>Why nothing else is known of it now, or null if it is.</summary>
    public string? Problem { get; init; }

    /// <summary>Where its blocks stand towards the tip; null where that cannot be asked now.</summary>
    [AllowedValues("off", "waiting", "behind", "caughtUp", "live")]
    public string? State { get; init; }

    /// <summary>Why the state is as it is and what can be done, or null if there is nothing to say.</summary>
    public string? Note { get; init; }

    /// <summary>Newest block that somebody vouches for, stored or not; or null.</summary>
    public HeadJson? Unsafe { get; init; }

    /// <summary>The chain is kept whole from this height on; or null.</summary>
    public ulong? From { get; init; }

    /// <summary>Blocks missing between <c>from</c> and <c>unsafe</c>, as far as known.</summary>
    public ulong? Missing { get; init; }

    /// <summary>Age of the block <c>unsafe</c> in seconds. Events leave it out.</summary>
    public long? Lag { get; init; }

    /// <summary>When the newest block was due below which none is missing here; null if there is none, or if the chain is not
    /// followed.</summary>
    public DateTimeOffset? StoredAt { get; init; }

    /// <summary>Whether a trusted source answers; null if there is none.</summary>
    public bool? SourceAnswers { get; init; }

    /// <summary>Each trusted source; null if there is none.</summary>
    public SourceJson[]? Sources { get; init; }

    /// <summary>Whose signature makes a new block one of the chain, or null if nobody's does.</summary>
    public SignerJson? Signer { get; init; }

    /// <summary>How much is stored, and how long the disk lasts; null where that cannot be asked now. Events
    /// leave it out.</summary>
    public StoreReport? Store { get; init; }

    /// <summary>The state of a block that is being fetched, or else the one that ended last; null if there is none. The list
    /// of states has all.</summary>
    public StateReport? StateSync { get; init; }
}

/// <summary>A chain in full.</summary>
internal sealed record ChainDetailJson
{
    public required ChainJson Chain { get; init; }

    public required BlockId Genesis { get; init; }

    /// <summary>Highest first, at most 100; the list of anchors has all.</summary>
    public required AnchorJson[] Anchors { get; init; }

    /// <summary>Ascending, at most 1,000 runs, the highest ones.</summary>
    public required IslandJson[] Islands { get; init; }

    /// <summary>Runs there are.</summary>
    public required int IslandCount { get; init; }

    /// <summary>Who tells the safe and finalized heads; none if nobody is configured.</summary>
    public required SourceJson[] Sources { get; init; }

    /// <summary>The latest reorganisations, oldest first, at most 16.</summary>
    public ReorganisationJson[] Reorganisations { get; set; } = [];   // generated code gives an init property no default

    public required string[] OpenRanges { get; init; }

    public required string[] Peers { get; init; }

    public required string[] UsablePeers { get; init; }
}

/// <summary>A trusted source of a chain.</summary>
internal sealed record SourceJson
{
    /// <summary>What it is.</summary>
    [AllowedValues("opNode", "execution", "supernode")]
    public required string Kind { get; init; }

    /// <summary>Host and port that are asked.</summary>
    public required string Host { get; init; }

    /// <summary>Why its word does not count now, or null if it does.</summary>
    public required string? Problem { get; init; }
}

/// <summary>The newest block that somebody vouches for.</summary>
internal sealed record HeadJson
{
    public required ulong Number { get; init; }

    public required string Hash { get; init; }

    /// <summary>Seconds since 1970.</summary>
    public required ulong Timestamp { get; init; }
}

/// <summary>Whose signature makes a new block one of the chain.</summary>
internal sealed record SignerJson
{
    public required string Address { get; init; }

    /// <summary>Where the address was learned, or null.</summary>
    [AllowedValues("configuration", "network", "L1")]
    public required string? From { get; init; }

    /// <summary>When L1 last confirmed it; null if it does not come from there.</summary>
    public required DateTimeOffset? ReadAt { get; init; }
}

/// <summary>The chain left some blocks for others of the same heights.</summary>
internal sealed record ReorganisationJson
{
    /// <summary>Name of the chain.</summary>
    public required string Chain { get; init; }

    /// <summary>Rises with each reorganisation of the chain.</summary>
    public required long Sequence { get; init; }

    /// <summary>Lowest height that has another block now.</summary>
    public required ulong First { get; init; }

    /// <summary>The highest block that was left.</summary>
    public required BlockId Left { get; init; }

    /// <summary>The highest block that was taken instead.</summary>
    public required BlockId Taken { get; init; }

    public required DateTimeOffset At { get; init; }
}

/// <summary>A line of a stream of blocks that says that some of them are told anew.</summary>
internal sealed record ReorganisationLineJson
{
    public required ReorganisationJson Reorganisation { get; init; }
}
