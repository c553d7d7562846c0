namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Every duration that can change which block is a head. ADR 10 refers to them by value.</summary>
internal sealed record ForkChoiceTimeouts
{
    public static ForkChoiceTimeouts Default { get; } = new();

    /// <summary>
    /// The sequencer has stopped once its next block is this late. Longer than a sequencer failover. Also how long the sources
    /// may be on another branch before that is reported.
    /// </summary>
    public TimeSpan SequencerSilence { get; } = TimeSpan.FromSeconds(10);

    /// <summary>Maximum age of a signed block at which the followed chain starts.</summary>
    public TimeSpan SignatureAge { get; } = TimeSpan.FromSeconds(30);

    /// <summary>Time that the sequencer has to adopt an interop replacement, which has taken 45 minutes.</summary>
    public TimeSpan ReplacementLimit { get; } = TimeSpan.FromHours(3);

    /// <summary>Delay before a reorg to a branch that is not higher. A canonical branch usually overtakes much sooner.</summary>
    public TimeSpan ReorgDelay { get; } = TimeSpan.FromMinutes(10);

    /// <summary>How long finality may wait for a first signature, while there are gossip peers.</summary>
    public TimeSpan FirstSignature { get; } = TimeSpan.FromMinutes(10);

    /// <summary>The same without gossip peers. Some instances have only a trusted source.</summary>
    public TimeSpan FirstPeer { get; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a source's report counts, and how long a source may report nothing new. Covers several polls, so that each node
    /// behind a load balancer responds, and two L1 blocks. Also how long backfill waits for a head that has been superseded.
    /// </summary>
    public TimeSpan ReportLifetime { get; } = TimeSpan.FromSeconds(30);

    /// <summary>How long the vote waits for a lagging source: some op-nodes wait for 10 L1 confirmations.</summary>
    public TimeSpan SourceLag { get; } = TimeSpan.FromMinutes(3);

    /// <summary>How long a safe head is held above that of a source that does not report how far it has derived.</summary>
    public TimeSpan SafeHeadHold { get; } = TimeSpan.FromMinutes(10);

    /// <summary>How long a vote is awaited: of a client right below a rejected block, or of an absent source (F5).</summary>
    public TimeSpan MissingVote { get; } = TimeSpan.FromHours(1);

    /// <summary>Time for other clients to execute a block that two have rejected.</summary>
    public TimeSpan InvalidBlockGrace { get; } = TimeSpan.FromSeconds(5);

    /// <summary>A client that has not been reported for this long was removed. Reports are repeated every 30 s.</summary>
    public TimeSpan ClientExpiry { get; } = TimeSpan.FromMinutes(2);

    /// <summary>How long the old branch stays canonical while the new one is backfilled.</summary>
    public TimeSpan BackfillGrace { get; } = TimeSpan.FromSeconds(8);

    /// <summary>Minimum age of a finalized block if L1 cannot be queried. L1 needs more than two epochs.</summary>
    public TimeSpan FinalizedAge { get; } = TimeSpan.FromMinutes(10);
}
