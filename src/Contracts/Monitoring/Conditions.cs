using static OpSync.Model.Severity;

namespace OpSync.Contracts.Monitoring;

#pragma warning disable CS1591 // Each entry documents itself.

/// <summary>
/// The list of all conditions. The incident lists in docs/runbooks and the Prometheus rules for incidents are
/// generated from it: <c>OPSYNC_WRITE_DOCS=1 dotnet test -c Release tests/Conventions --filter ConditionTests</c>.
/// </summary>
public static class Conditions
{
    // Must come first: the initializers below add to it.
    private static readonly OrderedDictionary<string, Condition> ByCode = [];

    // Nodes

    public static readonly Condition NodeUnreachable = Add(new(
        "nodeUnreachable", Critical, "A node is not responding.",
        "Check that the node is running and that its URL is correct.")
    { Alert = "OpSyncNodeDown" });

    public static readonly Condition NodeRefusing = Add(new(
        "nodeRefusing", Critical, "A node rejects OpSync's requests or blocks.",
        "Run 'opsync nodes list' for the reason. Check the JWT secret, the chain and the client version.")
    { Alert = "OpSyncNodeDown" });

    public static readonly Condition NodeStopped = Add(new(
        "nodeStopped", Critical, "OpSync stopped sending blocks to a node because continuing is unsafe.",
        "Run 'opsync nodes list' for the reason and the fix.")
    { Alert = "OpSyncNodeDown" });

    public static readonly Condition NodeUnknown = Add(new(
        "nodeUnknown", Critical, "The status of a node is unavailable.",
        "Check OpSync's log, and the database or data directory."));

    public static readonly Condition NodeRpcClosed = Add(new(
        "nodeRpcClosed", Critical, "A client's RPC port is closed or failing, although its Engine API responds.",
        "Check the client's HTTP flags. If the port has moved, correct nodes[].rpc."));

    public static readonly Condition NodeDiverged = Add(new(
        "nodeDiverged", Critical, "A node follows a non-canonical branch.",
        "After a reorg by the sequencer, the client's op-node follows once the batch is on L1. Otherwise restart the op-node, or "
            + "stop it so that OpSync reorgs the client."));

    public static readonly Condition NodeFinalityConflict = Add(new(
        "nodeFinalityConflict", Critical, "A client and OpSync have finalized different blocks at the same height.",
        "Look up that height on an independent node. If the client is wrong, restore it from a snapshot. If OpSync is wrong, "
            + "run 'opsync nodes pause --all --for 24h' and check the trusted source."));

    public static readonly Condition NodeStalled = Add(new(
        "nodeStalled", Warning, "An observed client stalled. As a fallback, OpSync would have taken over.",
        "Check the client's op-node. OpSync only observes this client, so it sends no blocks."));

    public static readonly Condition NodePausedUnreachable = Add(new(
        "nodePausedUnreachable", Warning, "A paused node is not responding.",
        "Start the node, unless it is down for maintenance."));

    public static readonly Condition NodeRpcMismatch = Add(new(
        "nodeRpcMismatch", Warning, "A node's rpc URL and its Engine API reported different heads.",
        "Set nodes[].rpc to this client's own port. The incident resolves once the port has agreed for 5 minutes."));

    public static readonly Condition NodeRpcUnknown = Add(new(
        "nodeRpcUnknown", Warning, "A node's rpc URL has given no result for 5 minutes, so health checks cannot test it.",
        "Check the client's HTTP flags, nodes[].rpc and any firewall. If OpSync must not reach that port, remove nodes[].rpc."));

    public static readonly Condition SidecarRejected = Add(new(
        "sidecarRejected", Warning, "For 2 minutes, a node's sidecar or load balancer has used a token that is no longer valid.",
        "Give it the current read token. A sidecar rereads --token-file, but needs a restart for OPSYNC_TOKEN."));

    public static readonly Condition NodeNotInDns = Add(new(
        "nodeNotInDns", Warning, "DNS discovery removed a node, but its health checks have continued for 2 minutes.",
        "Set publishNotReadyAddresses: true on the headless Service. If the replica is gone, remove it from the load balancer."));

    public static readonly Condition NodeDrained = Add(new(
        "nodeDrained", Notice, "A node is drained and fails its health check.",
        "Return the node to service with 'opsync nodes undrain NAME'."));

    public static readonly Condition NodeBehind = Add(new(
        "nodeBehind", Warning, "A node is behind the tip and is not catching up.",
        "Run 'opsync nodes list' to see what the node is waiting for, and check the node's log.")
    { Alert = "OpSyncNodeLags" });

    public static readonly Condition NodeFailover = Add(new(
        "nodeFailover", Warning, "A client's op-node stopped driving it, and OpSync took over.",
        "Check the op-node. OpSync returns to standby when it is back. If it was removed on purpose, set nodes[].driver to "
            + "'opsync'."));

    public static readonly Condition NodeNotDeriving = Add(new(
        "nodeNotDeriving", Warning, "A node's own op-node leaves its safe or finalized head far behind OpSync's.",
        "Check the op-node's L1 and beacon endpoints, and its log. For a light op-node, check the node that it follows."));

    public static readonly Condition NodeCrashLoop = Add(new(
        "nodeCrashLoop", Warning, "A node went down and came back at least 3 times in 10 minutes.",
        "Check the node's log, memory limit and disk."));

    public static readonly Condition NodeSecondDriver = Add(new(
        "nodeSecondDriver", Warning, "Another program also drives a client whose driver is set to 'opsync'.",
        "Stop the client's op-node, or set nodes[].driver to 'any' so that OpSync stays on standby."));

    public static readonly Condition NodeTooSlow = Add(new(
        "nodeTooSlow", Warning, "An execution client takes longer than the block time to execute a block.",
        "Check the client's disk and CPU."));

    public static readonly Condition NodeTwice = Add(new(
        "nodeTwice", Warning, "Two configured nodes are the same execution client.",
        "Correct the URL of one node, or remove it.")
    { NoticeWhen = "both are observed" });

    public static readonly Condition NodeSlow = Add(new(
        "nodeSlow", Notice, "An execution client is much slower than the others on its chain.",
        "Check the client's disk, CPU and version."));

    public static readonly Condition NodeCatchingUp = Add(new(
        "nodeCatchingUp", Notice, "A node is catching up.",
        "No action is needed."));

    public static readonly Condition NodePaused = Add(new(
        "nodePaused", Notice, "A node is paused and receives no blocks.",
        "Resume the node with 'opsync nodes resume NAME'."));

    public static readonly Condition NodeInTurn = Add(new(
        "nodeInTurn", Notice, "A node is being restarted by a rolling restart.",
        "No action is needed."));

    // Hardforks

    public static readonly Condition ForkUnknown = Add(new(
        "forkUnknown", Warning, "Nodes are not configured for the next hardfork.",
        "Upgrade the nodes before the hardfork activates.")
    { CriticalWhen = "the hardfork is less than 2 days away" });

    public static readonly Condition ForkTimeMismatch = Add(new(
        "forkTimeMismatch", Warning, "Nodes plan a hardfork at a time that is not in the chain's schedule.",
        "If the hardfork was postponed or canceled, upgrade the nodes or remove their override. Otherwise update OpSync or its "
            + "rollup config.")
    { CriticalWhen = "the schedules diverge in less than 2 days" });

    public static readonly Condition ForkUntold = Add(new(
        "forkUntold", Notice, "A client does not report whether it is ready for the next hardfork.",
        "Compare the client's version with its release notes."));

    public static readonly Condition ForkUnasked = Add(new(
        "forkUnasked", Notice, "OpSync cannot check whether a client is ready for the next hardfork.",
        "Set nodes[].rpc to the client's JSON-RPC URL."));

    // Chains

    public static readonly Condition ChainSilent = Add(new(
        "chainSilent", Critical, "No new blocks are arriving.",
        "If a block explorer shows newer blocks, check the peers, the trusted source and the network. Otherwise the "
            + "sequencer has stopped.")
    { Alert = "OpSyncChainStandsStill", IsShared = true });

    public static readonly Condition NoReplicaServing = Add(new(
        "noReplicaServing", Critical, "All replicas of a chain fail their health checks, or pass only by failing open.",
        "Users get old blocks or errors. Run 'opsync nodes list', and resume, undrain or repair a replica.")
    { IsShared = true });

    public static readonly Condition ChainBehind = Add(new(
        "chainBehind", Critical, "Blocks below the tip are missing, and the backfill is not progressing.",
        "Run 'opsync status' to see what the backfill is waiting for, usually peers or disk space."));

    public static readonly Condition Unreadable = Add(new(
        "unreadable", Critical, "The status of a chain is unavailable.",
        "Check OpSync's log, and the database or data directory."));

    public static readonly Condition TipUnknown = Add(new(
        "tipUnknown", Warning, "The tip of a chain is unknown.",
        "Configure a trusted source, or the sequencer's signer address and gossip peers."));

    public static readonly Condition SafeHeadStalled = Add(new(
        "safeHeadStalled", Warning,
        "A block has waited for its batch for 55% of the sequencing window, or longer on a chain with longer batches.",
        "Check the chain's batcher and the trusted source's L1 endpoint. Unsafe blocks are reorged out when the window ends.")
    { CriticalWhen = "the wait exceeds 75% of the window", IsShared = true });

    public static readonly Condition FinalityStalled = Add(new(
        "finalityStalled", Warning,
        "A safe block has waited for finality for 40% of the sequencing window, plus any Alt-DA windows.",
        "Check that L1 is finalizing, and that the trusted source's L1 endpoint reports finalized blocks.")
    { CriticalWhen = "the wait exceeds 75% of the window", IsShared = true });

    public static readonly Condition BlocksLate = Add(new(
        "blocksLate", Notice, "New blocks arrive late.",
        "Check the sequencer and the network path from it.")
    { IsShared = true });

    public static readonly Condition ChainCatchingUp = Add(new(
        "chainCatchingUp", Notice, "Missing blocks are being backfilled.",
        "No action is needed."));

    // Trusted sources

    public static readonly Condition SourceSilent = Add(new(
        "sourceSilent", Warning, "A trusted source is not responding.",
        "Start the source, or correct chains[].source.")
    { IsShared = true });

    public static readonly Condition SourceStopped = Add(new(
        "sourceStopped", Warning, "A trusted source responds, but has stopped deriving blocks from L1.",
        "Check the source's L1 and beacon endpoints, and its log.")
    { IsShared = true });

    public static readonly Condition SourceLate = Add(new(
        "sourceLate", Warning, "A trusted source is minutes behind the others, or derives more slowly than the chain.",
        "Check the source's L1 and beacon endpoints, and its load.")
    { IsShared = true });

    public static readonly Condition SourceElsewhere = Add(new(
        "sourceElsewhere", Warning, "A trusted source is on a different branch than the majority.",
        "Check whether the source missed a hardfork, and upgrade it.")
    { IsShared = true });

    public static readonly Condition SourcesDiffer = Add(new(
        "sourcesDiffer", Critical, "The trusted sources diverge from each other or from the sequencer.",
        "Run 'opsync status' for the block at which they diverge. Check whether a source missed a hardfork.")
    { IsShared = true });

    public static readonly Condition SourceWrongChain = Add(new(
        "sourceWrongChain", Critical, "A trusted source belongs to another chain and is ignored.",
        "Correct chains[].source."));

    public static readonly Condition SourceNotSupernode = Add(new(
        "sourceNotSupernode", Notice, "A chain has interop, or gets it within 30 days, and no trusted source is an op-supernode.",
        "Add an op-supernode to chains[].source. If the sources follow one, set chains[].sourceKind to 'supernode'."));

    public static readonly Condition SourceForkMismatch = Add(new(
        "sourceForkMismatch", Warning, "A trusted source and OpSync have different hardfork times.",
        "Upgrade the source if its time is missing or wrong; from that time on, its safe and finalized heads need the "
            + "sequencer's signature. If the time has passed, resync the source's execution client first, because an upgrade "
            + "keeps the dead branch. If the source's time is right, upgrade OpSync or update chains[].rollup.")
    { CriticalWhen = "the hardfork is less than 2 days away or has passed", IsShared = true });

    public static readonly Condition SourceForkUnknown = Add(new(
        "sourceForkUnknown", Notice, "OpSync cannot check whether a trusted source is ready for the next hardfork.",
        "Compare the source's version with its release notes, or use an op-node that serves optimism_rollupConfig."));

    public static readonly Condition FinalityHeld = Add(new(
        "finalityHeld", Critical, "A client rejects an unsigned block that the trusted sources report as safe.",
        "Check whether the source or the client missed a hardfork. Finality resumes when the client executes the block or is "
            + "removed, or when the source leaves that branch.")
    { IsShared = true });

    public static readonly Condition SourceMissing = Add(new(
        "sourceMissing", Warning, "A chain with nodes no longer has a trusted source.",
        "Set chains[].source. Without it, the safe and finalized heads do not advance."));

    public static readonly Condition SignerUnknown = Add(new(
        "signerUnknown", Warning, "Gossiped blocks are signed by an unknown key and are rejected.",
        "The sequencer has probably changed its key. Set chains[].l1 to read the signer from L1, or set chains[].signer to the "
            + "address that the chain's operator publishes.")
    { IsShared = true });

    // Downloads and peers

    public static readonly Condition GossipSilent = Add(new(
        "gossipSilent", Warning, "A chain with gossip receives no blocks by gossip, so it depends on its trusted sources.",
        "Run 'opsync doctor'. Add an op-node of the chain to chains[].peers, or allow outbound TCP and UDP for discovery.")
    { NoticeWhen = "it has lasted less than 10 minutes" });

    public static readonly Condition GossipSinglePeer = Add(new(
        "gossipSinglePeer", Notice, "The trusted source is the only gossip peer, and some nodes have no op-node.",
        "Add another op-node to chains[].peers."));

    public static readonly Condition NoPeers = Add(new(
        "noPeers", Critical, "Blocks are needed, but no peer or RPC endpoint is usable.",
        "Run 'opsync peers list' to see why each peer is unusable."));

    public static readonly Condition PeerUnreachable = Add(new(
        "peerUnreachable", Warning, "A configured peer or RPC endpoint is unusable, or keeps failing for some blocks.",
        "Run 'opsync peers show ID' for details."));

    public static readonly Condition RangeStalled = Add(new(
        "rangeStalled", Warning, "A requested range is receiving no blocks.",
        "Run 'opsync ranges' to see what each range is waiting for.")
    { Alert = "OpSyncStalled" });

    public static readonly Condition RangeFailed = Add(new(
        "rangeFailed", Warning, "A requested range failed.",
        "Run 'opsync ranges' for the reason, then request the range again.")
    { NoticeWhen = "the caller's own anchor, lower link or deadline ended it" });

    public static readonly Condition RangeUnverified = Add(new(
        "rangeUnverified", Notice, "A requested range is stalled, because its caller's anchor is wrong or does not exist yet.",
        "The owner should check the anchor's height and hash, and cancel the range if they are wrong."));

    public static readonly Condition StreamStalled = Add(new(
        "streamStalled", Warning, "Streams are waiting for a block that cannot be fetched.",
        "Add an RPC endpoint that has the block, or a trusted source that supplies its anchor."));

    public static readonly Condition StateStalled = Add(new(
        "stateStalled", Warning, "A state sync is not progressing.",
        "Add a peer or execution client that serves the state of that block."));

    public static readonly Condition StateFailed = Add(new(
        "stateFailed", Warning, "A state sync failed.",
        "Start the state sync again at a more recent block."));

    public static readonly Condition StateUnavailable = Add(new(
        "stateUnavailable", Notice, "A caller requested a state that no connected peer or execution client has.",
        "The owner can request another state, and withdraw this request with DELETE /v1/chains/CHAIN/states/HASH."));

    // Configuration
    public static readonly Condition ChainNotLoaded = Add(new(
        "chainNotLoaded", Critical, "A chain's settings or rollup file failed to load. The other chains are not affected.",
        "Fix the file; it is reloaded when saved. 'opsync config check' lists the errors."));

    public static readonly Condition NodeNotLoaded = Add(new(
        "nodeNotLoaded", Warning, "A node's entry is invalid, so OpSync does not drive that node.",
        "Fix the file; it is reloaded when saved. 'opsync config check' lists the errors."));

    public static readonly Condition ConfigurationMistake = Add(new(
        "configurationMistake", Warning, "A configuration reload failed. The previous configuration stays in use.",
        "Fix the file; it is reloaded when saved. 'opsync config check' lists the errors."));

    public static readonly Condition ConfigurationFileMissing = Add(new(
        "configurationFileMissing", Warning, "A file that the configuration refers to is missing.",
        "Restore the file, or mount its volume."));

    public static readonly Condition ConfigurationNotApplied = Add(new(
        "configurationNotApplied", Warning, "A configuration change was not applied, or cannot be detected.",
        "If the change is unintended, revert it. Otherwise restart OpSync."));

    public static readonly Condition SecretInMemory = Add(new(
        "secretInMemory", Warning, "OpSync uses a secret that is no longer in its file, and will lose it at its next restart.",
        "Do not restart OpSync yet. Restart the clients with their new JWT secret, or restore the file."));

    public static readonly Condition DnsFailing = Add(new(
        "dnsFailing", Warning, "DNS lookups fail, so new and replaced pods get no blocks.",
        "Check the DNS servers, and that OpSync can reach them."));

    public static readonly Condition RestartNeeded = Add(new(
        "restartNeeded", Notice, "Changed settings require a restart.",
        "Restart OpSync when convenient."));

    // The instance

    public static readonly Condition StoreFull = Add(new(
        "storeFull", Critical, "The block store cannot accept blocks.",
        "Free space with 'opsync blocks prune --gateway URL --below N', or enlarge the disk. OpSync resumes automatically."));

    public static readonly Condition DatabaseUnavailable = Add(new(
        "databaseUnavailable", Warning, "OpSync or one of its silos cannot reach PostgreSQL.",
        "Check PostgreSQL and the network path to it. Do not restart OpSync, which cannot start without the database.")
    { CriticalWhen = "no silo can reach it" });

    public static readonly Condition PoolerExhausted = Add(new(
        "poolerExhausted", Warning, "The connection pooler in front of PostgreSQL has no free connection.",
        "Enlarge the pool: in PgBouncer, raise default_pool_size and max_client_conn. max_connections must allow as many."));

    public static readonly Condition StoreUnstable = Add(new(
        "storeUnstable", Warning, "Writes failed on 3 separate occasions in 10 minutes.",
        "OpSync's log has the errors. Check the disk, or PostgreSQL and the network path to it."));

    public static readonly Condition SiloLost = Add(new(
        "siloLost", Warning, "A silo is not responding, or was declared dead and has not been replaced.",
        "Check the silo's machine, network and log, and start the silo again."));

    public static readonly Condition SiloCrashLoop = Add(new(
        "siloCrashLoop", Warning, "A silo was lost at least 3 times in 30 minutes.",
        "Check the silo's log, memory limit and CPU limit."));

    public static readonly Condition ClockOff = Add(new(
        "clockOff", Critical, "The system clock is skewed.",
        "Run a time service such as chrony. Block validation and Engine API tokens depend on the clock."));

    public static readonly Condition DiskFills = Add(new(
        "diskFills", Warning, "The disk will be full within 7 days.",
        "Set a retention limit with --keep, free space with 'opsync blocks prune --gateway URL --below N', or enlarge the disk.")
    { CriticalWhen = "less than a day is left" });

    public static readonly Condition CallerQuotaUsed = Add(new(
        "callerQuotaUsed", Notice, "Callers and peers have added as much to the database as they may without a retention.",
        "Set chains[].keep to a retention that the database's disk can hold, or to 'all'."));

    public static readonly Condition PruningPending = Add(new(
        "pruningPending", Warning, "A changed retention policy will delete many blocks or receipts within 10 minutes.",
        "If that is unintended, correct the setting now. To delete blocks immediately, run "
            + "'opsync blocks prune --gateway URL --below N'."));

    public static readonly Condition CertificateEnds = Add(new(
        "certificateEnds", Warning, "A TLS certificate has expired or expires soon.",
        "Renew the certificate. Connections fail once it has expired.")
    { CriticalWhen = "less than 2 days are left" });

    public static readonly Condition PairSilent = Add(new(
        "pairSilent", Warning, "The other instance of the HA pair is unreachable.",
        "Check the other instance and the network. The instances resynchronize when they reconnect."));

    public static readonly Condition PairMismatch = Add(new(
        "pairMismatch", Warning, "The instances of the HA pair have different nodes or chain settings.",
        "Make the same change on both instances. Configuration files are not replicated.")
    { IsShared = true, NoticeWhen = "only the addresses of nodes differ" });

    /// <summary>All conditions, in the order of this file.</summary>
    public static IReadOnlyList<Condition> All => ByCode.Values;

    /// <summary>Returns the condition with a code; null for a code of another version.</summary>
    public static Condition? Find(string code) => ByCode.GetValueOrDefault(code);

    private static Condition Add(Condition condition)
    {
        ByCode.Add(condition.Code, condition);
        return condition;
    }
}
