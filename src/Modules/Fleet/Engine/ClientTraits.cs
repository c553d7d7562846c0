using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>What a client does with a zero hash as the safe or finalized block of a forkchoice update.</summary>
internal enum ZeroHashEffect
{
    /// <summary>The Engine API allows either effect.</summary>
    Unknown,

    /// <summary>The client keeps its tag.</summary>
    Ignored,

    /// <summary>The client erases its tag.</summary>
    Stored,
}

/// <summary>The differences between execution clients that the driver acts on. It checks no client name elsewhere.</summary>
/// <remarks>
/// Each value names its evidence: a sequence in tests/Vectors/engine-sequences, or a function in the client's source.
/// </remarks>
internal sealed record ClientTraits
{
    private static readonly ClientTraits Geth = new()
    {
        // Recorded in "a reorg below the safe block".
        ZeroHash = ZeroHashEffect.Ignored,

        // ConsensusAPI.forkchoiceUpdated ignores a head that is in the canonical index, and then sets the tags.
        MayIgnoreHead = true,

        // op-node applies this rule: Kind.SupportsPostFinalizationELSync.
        ElSyncsOnlyIfNew = true,

        // ConsensusAPI.newPayload postpones every payload unless the sync mode is full.
        EmptyDatabaseAdvice = "op-geth does this with an empty database unless it runs with --syncmode=full.",

        // DebugAPI.SetHead.
        Rewind = static to => $"run `debug.setHead(\"0x{to:x}\")` in its console (`geth attach`)",
    };

    private static readonly ClientTraits Reth = new()
    {
        // Recorded in "tags that fall or cross".
        ZeroHash = ZeroHashEffect.Ignored,

        // "a restart" shows that it reports syncing while idle. Its engine tree returns SYNCING to an update only while
        // backfill_sync_state is active.
        ConfirmsOwnHeadIfIdle = true,

        // Recorded with 64 blocks of state, in "a reorg of 200 blocks".
        StatesMin = 64,

        // Seen with v2.12.0. Commit 2930d33d45 of the optimism repository corrects its receipt root, and is in no release.
        RejectsPayloadsBeforeCanyon = true,

        // Its stage command. Not recorded.
        Rewind = static to => $"stop it, run `op-reth stage unwind --chain CHAIN --datadir DIR to-block {to}` with the chain and "
            + "data directory of its start command, and start it again",
    };

    /// <summary>There is no recording of Nethermind.</summary>
    private static readonly ClientTraits Nethermind = new()
    {
        // BlockTree.ForkChoiceUpdated.
        ZeroHash = ZeroHashEffect.Stored,

        // debug_resetHead only stores the head from which it starts next time.
        Rewind = static to =>
            $"call `debug_resetHead` with the hash of block {to} (requires the Debug JSON-RPC module), then restart it",
    };

    private static readonly ClientTraits Other = new();

    public ZeroHashEffect ZeroHash { get; private init; }

    /// <summary>True if the client can take the tags of an update and keep its lower head, after a crash.</summary>
    public bool MayIgnoreHead { get; private init; }

    /// <summary>True if execution-layer sync suits the client only until it has finalized a block.</summary>
    public bool ElSyncsOnlyIfNew { get; private init; }

    /// <summary>True if a forkchoice update to its own head shows whether a client that reports syncing is idle.</summary>
    public bool ConfirmsOwnHeadIfIdle { get; private init; }

    /// <summary>
    /// The depth from which the client may have pruned a reorg's state, and then caches the block as invalid. Null if it does
    /// not do that.
    /// </summary>
    public ulong? StatesMin { get; private init; }

    /// <summary>True if the client may reject valid payloads before Canyon. Its own sync accepts those blocks.</summary>
    public bool RejectsPayloadsBeforeCanyon { get; private init; }

    /// <summary>Why the client may return SYNCING for the first block after genesis, or null.</summary>
    public string? EmptyDatabaseAdvice { get; private init; }

    /// <summary>Describes the least destructive manual rewind to a height. Null if it is unknown.</summary>
    private Func<ulong, string>? Rewind { get; init; }

    /// <param name="client">A <see cref="ClientName"/>; null or empty if it is unknown.</param>
    public static ClientTraits Of(string? client) => client switch
    {
        ClientName.Geth => Geth,
        ClientName.Reth => Reth,
        ClientName.Nethermind => Nethermind,
        _ => Other,
    };

    /// <summary>Returns the instructions for a rewind, which the Engine API cannot do.</summary>
    public string DescribeRewind(ulong to) => Rewind is { } rewind
        ? $"To rewind it, {rewind(to)}."
        : $"To rewind op-reth, {Reth.Rewind!(to)}. For op-geth, {Geth.Rewind!(to)}. For Nethermind, {Nethermind.Rewind!(to)}.";
}
