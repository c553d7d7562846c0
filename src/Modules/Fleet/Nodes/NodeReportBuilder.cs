using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Fleet.Pair;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Builds a node's status report from memory.</summary>
internal sealed class NodeReportBuilder(NodeSession session, NodeServices silo)
{
    /// <summary>A node that is within this time of the tip in memory is following it. A probe takes less.</summary>
    private static readonly TimeSpan TipLagMax = TimeSpan.FromSeconds(5);

    private (ulong Block, string? Name) _stoppedOpNode;

    private NodeDocument Settings => session.Settings;

    public NodeReport Build()
    {
        DateTimeOffset now = silo.Time.GetUtcNow();
        ChainSpec? spec = silo.Chains.Find(Settings.ChainId)?.Spec;
        BlockId? head = session.Progress.Head;
        ChainPosition chain = GetChainPosition(head);
        NodeStatusView? observed = GetObservedStatus();
        NodeStatusView status = GetStatus(observed, spec, chain, now);
        NodeReport report = new()
        {
            Name = session.Name,
            ChainId = Settings.ChainId,
            Kind = Settings.Kind,
            Address = Settings.ToSetup().GetAddress(),
            EndpointKeys = NodeEndpointKeys.Of(Settings.ToSetup(), session.Driver?.Server?.Address),
            Silo = silo.Placement.SiloName,
            SettingsRevision = session.SettingsRevision,
            Driver = Settings.ToSetup().Driver,
            SyncMode = Settings.SyncMode,
            HasStartupGrace = Settings.HasStartupGrace,
            TakesNoTraffic = Settings.TakesNoTraffic,
            IsPausedWithFleet = Settings.Pause is { Fleet: not null, Individual.IsPaused: false },
            IsConfigured = Settings.IsConfigured,
            KeptAt = Settings.KeptAt,
            IsPaired = silo.Pair.Address is not null,
            HasRpc = Settings.Rpc is not null,
            RpcId = Settings.Rpc is { } rpc ? ToEndpointId(new Uri(rpc)) : null,
            State = status.State,
            Text = status.Text,
            Since = status.Since,
            Head = head,
            Top = chain.Top,
            Newest = chain.Newest,
            IsSilent = observed?.State == NodeState.Unreachable,
            ChecksHeads = session.ChecksHeads,
            FailedCalls = session.FailedCalls,
            ForkchoiceViolations = session.ForkchoiceViolations,
            BlockSeconds = session.BlockSeconds,
            IsStuck = session.PendingCall is { } call && PendingCallStatus.IsStuck(call.Step, session.PendingTime),
            HasSlowCall = session.HasSlowCall,
            RpcPort = GetRpcPortStatus(observed),
            IsRpcFailing = session.Rpc.IsFailing || session.Driver is PassiveNodeDriver { IsRpcFailing: true },
            MayRpcBeFailing = session.Rpc.MayBeFailing,
            IsRpcRateLimited = session.Rpc.IsRateLimited || session.Driver is PassiveNodeDriver { IsRpcRateLimited: true },
            Stall = BuildStallReport(),
            Finality = session.Finality,
            IsOnExcludedBranch = session.IsOnExcludedBranch,
            IsReorgedOut = session.IsReorgedOut,
            Failover = BuildFailoverReport(),
        };
        if (report.IsPaired)
        {
            TimeSpan sinceChange = session.Now - session.StartedAt;
            report = PairNodeMapper.AddToReport(report, session.Driver, silo.PairView.GetSnapshot(), sinceChange);
        }

        if (spec is not null && head is { } block) report = WithHeadAge(report, block.Number, spec, chain, now);
        if (IsFallingBehind(report)) report = report with { State = NodeState.Syncing };
        if (spec is not null) report = WithSidecarHead(WithRpcHead(report, spec, chain, now), spec, chain, now);
        return session.Driver is { } driver ? WithObservations(report, driver) : report;
    }

    /// <summary>Returns the report of a node whose document cannot be decrypted.</summary>
    public NodeReport BuildLocked() => new()
    {
        Name = session.Name,
        ChainId = 0,
        Address = "",
        State = NodeState.Stopped,
        Text = "Cannot decrypt the node's settings. Restore the service's identity key, or set cluster.previousSecret to the "
            + "cluster's earlier secret, or add the node again.",
        Since = silo.Time.GetUtcNow(),
    };

    /// <summary>A discovered node's URL has its address, but an endpoint has the name under which it was found.</summary>
    private static string ToEndpointId(Uri rpc) =>
        EndpointKey.Of(PinnedUrl.NameIn(rpc) is { } name ? new UriBuilder(rpc) { Host = name }.Uri : rpc).Value;

    /// <summary>A driver reports the tip while it sends block after block, however slow the client is.</summary>
    private static bool IsFallingBehind(NodeReport report) =>
        report is { State: NodeState.AtTip, LateSeconds: >= NodeReport.AtTipLateSecondsMax }
        && report.Top?.Number > report.Head?.Number + 1;

    private static NodeReport WithHeadAge(NodeReport report, ulong head, ChainSpec spec, ChainPosition chain, DateTimeOffset now)
    {
        DateTimeOffset headAt = spec.TimeOf(head);
        return report with
        {
            HeadAt = headAt,
            LagSeconds = Math.Round(PendingCallStatus.AgeOf(headAt, now).TotalSeconds, 1),
            LateSeconds = PendingCallStatus.LateBy(headAt, spec.TimeOf(chain.Due ?? head), chain.State, now).TotalSeconds,
        };
    }

    private NodeReport WithRpcHead(NodeReport report, ChainSpec spec, ChainPosition chain, DateTimeOffset now)
    {
        if (session.RpcHead is not { } head) return report;
        NodeReport aged = WithHeadAge(report, head.Number, spec, chain, now);
        return report with { RpcHead = new RpcHeadReport(head, aged.LagSeconds, aged.LateSeconds) };
    }

    /// <summary>Any read token can report a head, so it counts only up to the chain's own.</summary>
    private NodeReport WithSidecarHead(NodeReport report, ChainSpec spec, ChainPosition chain, DateTimeOffset now)
    {
        if (session.SidecarHead is not { } head || chain.Newest is not { } newest) return report;
        return report with { SidecarLagSeconds = WithHeadAge(report, Math.Min(head, newest), spec, chain, now).LagSeconds };
    }

    private NodeReport WithObservations(NodeReport report, NodeDriver driver)
    {
        string version = $"{driver.Software?.Client} {driver.Software?.Version}".Trim();
        return report with
        {
            Safe = driver.SafeAndFinalized.Safe,
            Finalized = driver.SafeAndFinalized.Finalized,
            BlocksPerSecond = driver.SpeedAt(session.Now),
            Server = driver.Server is { } server ? $"{server.Address}:{server.Port}" : null,
            Version = version.Length > 0 ? version : null,
            ForkTimes = driver.Software?.ForkTimes,
            Announced = [.. (driver.Software?.Announced ?? []).Select(static f => new AnnouncedUpgrade(f.Name, f.Time))],
            IsElSyncAdvancing = driver.IsElSyncAdvancing(session.Now),
            HasSecondDriver = (driver as EngineDriver)?.HasSecondDriver(session.Now) == true,
            Facts = NodeFactsMapper.Map(driver.Facts, session.Clock.ClockAdjustment),
            IsUnauthorized = driver.IsUnauthorized,
            RecentRestarts = driver.CountRecentRestarts(session.Now),
        };
    }

    private ChainPosition GetChainPosition(BlockId? head)
    {
        HeadsReport? heads = silo.Targets.Latest(Settings.ChainId);
        BlockId? target = session.Target?.Top;
        BlockId? top = heads?.Stored ?? target;
        ulong? newest = heads?.Unsafe?.Id.Number;
        if (session.FollowDistance is not null)
        {
            // Newer blocks are not sent to this node.
            return new ChainPosition(FollowState.Off, target, newest ?? top?.Number, Due: target?.Number);
        }

        FollowState state = heads?.State ?? FollowState.Off;
        if (IsAboveGap(head, top, target, newest))
        {
            top = target;
            if (state == FollowState.Behind && IsFresh(target!.Value)) state = FollowState.Live;
        }

        return WithTipInMemory(new ChainPosition(state, top, newest, Due: newest ?? top?.Number), head);
    }

    /// <summary>Applies the signed blocks that are not stored yet. During an outage, the stored position is stale.</summary>
    private ChainPosition WithTipInMemory(ChainPosition stored, BlockId? head)
    {
        if (silo.Targets.NewestSigned(Settings.ChainId) is not { } tip || tip.Number <= stored.Top?.Number) return stored;
        if (silo.Chains.Find(Settings.ChainId)?.Spec is not { } spec) return stored;
        ulong newest = Math.Max(tip.Number, stored.Newest ?? 0);
        bool isFollowing = head?.Number + spec.BlocksIn(TipLagMax, newest) >= newest;
        if (!isFollowing) return new ChainPosition(FollowState.Behind, stored.Top, newest, Due: newest);
        return new ChainPosition(IsFresh(tip) ? FollowState.Live : stored.State, tip, newest, Due: newest);
    }

    private bool IsFresh(BlockId tip) =>
        silo.Time.GetUtcNow() - silo.Chains.Find(Settings.ChainId)?.Spec.TimeOf(tip.Number + 1) < TipLagMax;

    /// <summary>A gap below the node's head keeps the chain from being live, but does not affect the node.</summary>
    private static bool IsAboveGap(BlockId? head, BlockId? contiguousTop, BlockId? target, ulong? newest) =>
        head?.Number > contiguousTop?.Number && target?.Number > contiguousTop?.Number && target?.Number <= newest;

    /// <summary>Returns the driver's status, with its start time converted to wall-clock time.</summary>
    private NodeStatusView? GetObservedStatus()
    {
        if (session.Driver is not { } driver) return null;
        NodeStatus status = session.PendingCall is { } pending
            ? PendingCallStatus.During(
                driver.Status, pending.Step, pending.Since, session.Now, driver.IsReorging, pending.OwnWaits.Elapsed)
            : driver.Status;
        return new NodeStatusView(status.State, status.Text, session.Clock.TimeOfDay(status.Since));
    }

    private NodeStatusView GetStatus(NodeStatusView? observed, ChainSpec? spec, ChainPosition chain, DateTimeOffset now)
    {
        if (Settings.Pause.IsPaused)
        {
            // A paused node is still polled, so the text also shows whether it is unreachable.
            string unreachable = observed is { State: NodeState.Unreachable } ? observed.Value.Text : "";
            return new NodeStatusView(NodeState.Paused, $"{Settings.Pause.Text} {unreachable}".Trim(), Settings.Pause.Since);
        }

        if (Settings.AssignedClient is not null)
            return new NodeStatusView(NodeState.Waiting, "The node gets no blocks until an edit of its entry is applied.", now);
        if (spec is null && silo.Placement.IsOnlyServedElsewhere(Settings.ChainId))
            return new NodeStatusView(NodeState.Starting, "Moving to a silo that serves its chain.", now);
        if (spec is null) return new NodeStatusView(NodeState.Stopped, $"Chain {Settings.ChainId} is not served here.", now);
        if (session.Fault is { } fault) return new NodeStatusView(NodeState.Waiting, fault, now);
        if (observed is not { } status) return new NodeStatusView(NodeState.Starting, "", now);
        if (status.State == NodeState.Refusing && Settings.SetupProblem is { } problem) return status with { Text = problem };
        if (status is { State: NodeState.AtTip, Text: "" } && session.FollowDistance is { } distance)
        {
            return status with { Text = $"The client is kept {distance}." };
        }

        if (status.State is NodeState.AtTip or NodeState.Waiting && session.Progress.Head is { } head
            && silo.Targets.IsReorgBlocked(Settings.ChainId, head))
        {
            const string text = "The chain has reorged. The node cannot follow while OpSync's database or store is unavailable.";
            return new NodeStatusView(NodeState.Waiting, text, spec.TimeOf(head.Number + 1));
        }

        return chain.Top is { } top ? PendingCallStatus.WithChainState(status, chain.State, spec.TimeOf(top.Number + 1)) : status;
    }

    private RpcPortStatus GetRpcPortStatus(NodeStatusView? observed)
    {
        if (session.Driver is not PassiveNodeDriver { HasOnlyRpc: true }) return session.Rpc.Status;
        bool isResponding = observed?.State is NodeState.Standby or NodeState.Waiting or NodeState.Syncing;
        return isResponding ? RpcPortStatus.Responding : RpcPortStatus.Unknown;
    }

    private NodeStallReport? BuildStallReport()
    {
        if (session.Driver is not PassiveNodeDriver { LatestStall: { } stall }) return null;
        DateTimeOffset? endedAt = stall.EndedAt is { } end ? session.Clock.TimeOfDay(end) : null;
        return new NodeStallReport(stall.Block, session.Clock.TimeOfDay(stall.At), endedAt);
    }

    private FailoverReport? BuildFailoverReport()
    {
        Failover? failover = session.Driver is EngineDriver engine ? engine.LatestFailover : session.Progress.OpenFailover;
        if (failover is null) return null;
        return new FailoverReport
        {
            Count = failover.Count,
            At = session.Clock.TimeOfDay(failover.At),
            Block = failover.Block,
            Driver = failover.IsFromPair == true ? null : FindStoppedOpNode(failover),
            IsFromPair = failover.IsFromPair,
            FailbackAt = failover.FailbackAt is { } at ? session.Clock.TimeOfDay(at) : null,
            FailbackBlock = failover.FailbackBlock,
        };
    }

    /// <summary>
    /// Returns the op-node on the client's host, unless it kept advancing and thus drives another client. The name is kept when
    /// that op-node returns.
    /// </summary>
    private string? FindStoppedOpNode(Failover failover)
    {
        (string? name, ulong? tip) = silo.OpNodes.Find(Settings.ChainId, session.Driver?.Server?.Address);
        bool hasAdvanced = tip > failover.Block;
        if (name is not null && failover.FailbackAt is null && !hasAdvanced) _stoppedOpNode = (failover.Block, name);
        return _stoppedOpNode.Block == failover.Block ? _stoppedOpNode.Name : null;
    }

    /// <summary>The chain as it applies to one node.</summary>
    /// <param name="Top">The latest block that is available for the node.</param>
    /// <param name="Newest">Height of the chain's latest known block.</param>
    /// <param name="Due">Height of the block that the node is expected to have.</param>
    private readonly record struct ChainPosition(FollowState State, BlockId? Top, ulong? Newest, ulong? Due);
}
