namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Every duration that can change which block is a head. ADR 10 refers to them by value.</summary>
public sealed record ForkChoiceTimeouts
{
    public static ForkChoiceTimeouts Default { get; } = new();

    /// <summary>
    /// The sequencer has stopped once its next block is this late. It has confirmed its branch once it has signed this much more
    /// of it during a conflict. Longer than a sequencer failover.
    /// </summary>
    public TimeSpan SequencerSilence { get; } = TimeSpan.FromSeconds(10);

    /// <summary>Maximum age of a signed block that proves where the sequencer is. It may have left an older one.</summary>
    public TimeSpan SignatureAge { get; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// After this long without a signature, finality no longer requires one: the key has probably changed. Also the time that
    /// the sequencer has to adopt an interop replacement, which has taken 45 minutes.
    /// </summary>
    public TimeSpan SequencerAbsence { get; } = TimeSpan.FromHours(3);

    /// <summary>How long finality waits for the first signature ever, while there are gossip peers.</summary>
    public TimeSpan FirstSignature { get; } = TimeSpan.FromMinutes(10);

    /// <summary>The same without gossip peers. Some instances have only a trusted source.</summary>
    public TimeSpan FirstPeer { get; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a source's report counts, and how long a source may report nothing new. Covers several polls, so that each node
    /// behind a load balancer responds, and two L1 blocks. Also how long backfill waits for a head that has been superseded.
    /// </summary>
    public TimeSpan ReportLifetime { get; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long the vote waits for a lagging source: some op-nodes wait for 10 L1 confirmations. Also how long a source counts as
    /// flapping after it last alternated between branches.
    /// </summary>
    public TimeSpan SourceLag { get; } = TimeSpan.FromMinutes(3);

    /// <summary>
    /// How long a missing vote is awaited: that of any source after the sources have disagreed, or of a client whose head is
    /// right below a rejected block.
    /// </summary>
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
