namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>
/// Gossipsub parameters and limits. Defaults match op-node where it has them. Options named <c>Beats</c> count heartbeats.
/// </summary>
public sealed record GossipsubOptions
{
    /// <summary>Peers in the mesh of a topic that the router aims at (D).</summary>
    public int MeshSize { get; init; } = 8;

    /// <summary>Peers in a mesh below which more are grafted (D low).</summary>
    public int MeshSizeMin { get; init; } = 6;

    /// <summary>Peers in a mesh above which some are pruned (D high).</summary>
    public int MeshSizeMax { get; init; } = 12;

    /// <summary>Minimum number of outbound peers in a mesh, so that inbound peers cannot take it over (D out).</summary>
    public int MeshOutboundMin { get; init; } = 2;

    /// <summary>
    /// Number of peers with the most first deliveries that are retained when a mesh is pruned; the rest are chosen at random (D
    /// score).
    /// </summary>
    public int MeshBest { get; init; } = 4;

    /// <summary>Minimum number of peers outside the mesh that are sent IHAVE at each heartbeat (D lazy).</summary>
    public int LazyPeersMin { get; init; } = 6;

    /// <summary>Fraction of the peers outside the mesh that are sent IHAVE, if that exceeds the minimum.</summary>
    public double LazyFactor { get; init; } = 0.25;

    /// <summary>Interval between heartbeats, which maintain meshes and announce messages.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the fanout peers of a publish-only topic are retained after the last message.</summary>
    public TimeSpan FanoutTime { get; init; } = TimeSpan.FromSeconds(24);

    /// <summary>Number of heartbeats for which accepted messages are cached for IWANT.</summary>
    public int HistoryBeats { get; init; } = 12;

    /// <summary>Number of heartbeats for which accepted messages are announced.</summary>
    public int AnnouncedBeats { get; init; } = 3;

    /// <summary>Maximum size of the message cache across all topics. The oldest messages are evicted first.</summary>
    public long HistoryBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>How long a message ID stays in the seen cache, so that duplicates are not processed.</summary>
    public TimeSpan SeenTime { get; init; } = TimeSpan.FromSeconds(65);

    /// <summary>Maximum number of IDs in the seen cache; the oldest are evicted first. 128 chains need about 8,000.</summary>
    public int SeenMax { get; init; } = 65_536;

    /// <summary>Bytes of a message with its frame, 1 KiB to 1 GiB. op-node refuses more than 10 MiB.</summary>
    public int GossipSizeMax { get; init; } = 10 * 1024 * 1024;

    /// <summary>Time for which a pruned peer and we do not graft each other.</summary>
    public TimeSpan PruneBackoff { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The same where we left the topic: shorter, since we may come back.</summary>
    public TimeSpan UnsubscribeBackoff { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Extra heartbeats to wait after a backoff before grafting, because the peer's timer started later than ours.
    /// </summary>
    public int BackoffSlackBeats { get; init; } = 2;

    /// <summary>A graft within this time after a prune is penalized twice.</summary>
    public TimeSpan GraftFloodTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Number of heartbeats between opportunistic grafting rounds.</summary>
    public int OpportunityBeats { get; init; } = 60;

    /// <summary>Times one message is sent to one peer that asks for it.</summary>
    public int RetransmissionsMax { get; init; } = 3;

    /// <summary>Maximum number of frames with IHAVE processed per peer per heartbeat.</summary>
    public int IHavesMax { get; init; } = 10;

    /// <summary>Maximum number of IDs per outgoing IHAVE, and of IDs requested from one peer per heartbeat.</summary>
    public int IHaveIdsMax { get; init; } = 5_000;

    /// <summary>Time for a peer to deliver an announced message. One ID per announcement is tracked.</summary>
    public TimeSpan FollowUpTime { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Minimum message size for sending IDONTWANT to the mesh. For smaller messages it costs more than a duplicate.
    /// </summary>
    public int IDontWantSizeMin { get; init; } = 1_024;

    /// <summary>Number of heartbeats for which a peer's IDONTWANT is retained.</summary>
    public int IDontWantBeats { get; init; } = 3;

    /// <summary>Maximum number of IDONTWANT IDs stored per peer. Further IDs are ignored, at the cost of a duplicate.</summary>
    public int IDontWantsMax { get; init; } = 1_024;

    /// <summary>Peers at a time. The swarm's connections bound them as well.</summary>
    public int GossipPeersMax { get; init; } = 512;

    /// <summary>Topics of ours: those we subscribe and those we publish to. 128 chains have 512.</summary>
    public int TopicsMax { get; init; } = 1_024;

    /// <summary>Subscriptions of one peer that we remember; more are ignored.</summary>
    public int SubscriptionsMax { get; init; } = 512;

    /// <summary>
    /// Maximum number of disconnected peers whose scores and backoffs are retained, so that reconnecting does not clear them.
    /// </summary>
    public int GonePeersMax { get; init; } = 1_024;

    /// <summary>How long a disconnected peer's state is retained. op-node: 100 epochs of 6 blocks.</summary>
    public TimeSpan GoneTime { get; init; } = TimeSpan.FromMinutes(20);

    /// <summary>Peer scoring parameters.</summary>
    public GossipScoring Scoring { get; init; } = new();

    /// <summary>Maximum number of messages and announcements queued for one peer; the oldest are dropped first.</summary>
    public int OutboundQueueMax { get; init; } = 256;

    /// <summary>Bytes of messages waiting for one peer. The largest has to fit; its memory is shared by all peers.</summary>
    public int OutboundBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>Maximum number of grafts, prunes and subscriptions queued for one peer. Exceeding it resets the stream.</summary>
    public int OutboundUrgentMax { get; init; } = 1_024;

    /// <summary>How long a peer's queue may keep dropping messages before the peer is pruned from our meshes.</summary>
    public TimeSpan OutboundFullTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Timeout for one write to a peer. The stream is then reset and reopened later.</summary>
    public TimeSpan GossipWriteTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Time that a peer has to replace its ended stream, before it is disconnected.</summary>
    public TimeSpan ReopenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Timeout for the remainder of a frame above 4 KiB, so that a partial message cannot hold memory.</summary>
    public TimeSpan GossipReadTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Maximum bytes of incomplete frames across all peers, excluding the first 64 KiB of each. Under fair sharing one host gets
    /// a sixteenth, which must be at least <see cref="GossipSizeMax"/>.
    /// </summary>
    public long GossipBytesMax { get; init; } = 160 * 1024 * 1024;

    /// <summary>Sustained frames per second per peer. Above it, reading is delayed so that other peers are served.</summary>
    public int FramesPerSecond { get; init; } = 1_000;

    /// <summary>
    /// Maximum number of concurrent validations, as in op-node. Further messages are dropped, and a later copy can still be
    /// processed.
    /// </summary>
    public int ValidationsMax { get; init; } = 512;

    /// <summary>Messages of one peer being validated at a time.</summary>
    public int ValidationsPerPeerMax { get; init; } = 64;

    /// <summary>Bytes of messages being validated at a time.</summary>
    public long ValidationBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>Time for one validation, as in op-node; then its token is cancelled.</summary>
    public TimeSpan ValidationTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Seed for all random choices; null uses an unpredictable seed.</summary>
    public int? Seed { get; init; }
}
