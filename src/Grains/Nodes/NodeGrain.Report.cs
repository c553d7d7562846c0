using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>Builds the node's status report.</summary>
internal sealed partial class NodeGrain
{
    private (ulong Block, string? Name) _stoppedOpNode;

    /// <summary>Returns the node's status, with its start time converted to wall-clock time.</summary>
    private NodeStatusView StatusOf(NodeDriver driver)
    {
        NodeStatus status = _pendingCall is { } pending
            ? PendingCallStatus.During(driver.Status, pending.Step, pending.Since, Now, driver.IsReorging)
            : driver.Status;
        return new NodeStatusView(status.State, status.Text, _steady.TimeOfDay(status.Since));
    }

    private NodeReport BuildReport()
    {
        DateTimeOffset now = time.GetUtcNow();
        ChainSpec? spec = poller.Find(Document.ChainId)?.Spec;
        NodeStatusView? seen = _driver is { } driver ? StatusOf(driver) : null;
        NodeStatusView status = Document.IsHalted ? PausedStatus(seen)
            : spec is null ? new NodeStatusView(NodeState.Stopped, $"Chain {Document.ChainId} is not served here.", now)
            : _fault is { } fault ? new NodeStatusView(NodeState.Waiting, fault, now)
            : seen ?? new NodeStatusView(NodeState.Starting, "", now);
        if (Document.Lacks is { } lacks && status.State == NodeState.Refusing) status = status with { Text = lacks };
        HeadsReport? heads = targets.Latest(Document.ChainId);
        BlockId? head = _driver?.Head ?? Document.Head;
        BlockId? top = heads?.Stored ?? _tip?.Top;
        FollowState chain = heads?.State ?? FollowState.Off;
        ulong? newest = heads?.Unsafe?.Id.Number;
        if (head?.Number > top?.Number && _tip?.Top.Number > top?.Number && _tip?.Top.Number <= newest)
        {
            // The node is above a gap, which keeps the chain from being live but does not affect the node.
            top = _tip?.Top;
            if (chain == FollowState.Behind) chain = FollowState.Live;
        }

        ulong? due = newest ?? top?.Number;   // the block the node is expected to have
        if (FollowDistance is { } distance)
        {
            newest ??= top?.Number;
            top = _tip?.Top;
            chain = FollowState.Off;
            due = _tip?.Top.Number;   // newer blocks are not sent to this node
            if (status is { State: NodeState.AtTip, Text: "" }) status = status with { Text = $"The client is kept {distance}." };
        }

        DateTimeOffset? headAt = head is { } own ? spec?.TimeOf(own.Number) : null;
        if (spec is not null && top is { } last)
            status = PendingCallStatus.WithChainState(status, chain, spec.TimeOf(last.Number + 1));
        return new NodeReport
        {
            Name = Name,
            ChainId = Document.ChainId,
            Kind = Document.Kind,
            Address = new Uri(Document.Url).GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped),
            SyncMode = Document.SyncMode,
            IsConfigured = Document.IsConfigured,
            State = status.State,
            Text = status.Text,
            Since = status.Since,
            Head = head,
            Safe = _driver?.SafeAndFinalized.Safe,
            Finalized = _driver?.SafeAndFinalized.Finalized,
            Top = top,
            Newest = newest,
            HeadAt = headAt,
            KeptAt = Document.KeptAt,
            LagSeconds = headAt is { } at ? Math.Round(PendingCallStatus.AgeOf(at, now).TotalSeconds, 1) : null,
            LateSeconds = headAt is { } from
                ? PendingCallStatus.LateBy(from, spec!.TimeOf(due ?? head!.Value.Number), chain, now).TotalSeconds : null,
            IsSilent = seen?.State == NodeState.Unreachable,
            BlocksPerSecond = _driver?.SpeedAt(Now) ?? 0,
            ChecksHeads = ChecksHeads,
            FailedCalls = _failedCalls,
            Server = _driver?.Server is { } server ? $"{server.Address}:{server.Port}" : null,
            Version = _driver?.Software is { } program && $"{program.Client} {program.Version}".Trim() is { Length: > 0 } version
                ? version : null,
            ForkTimes = _driver?.Software?.ForkTimes,
            Announced = [.. (_driver?.Software?.Announced ?? []).Select(static f => new AnnouncedUpgrade(f.Name, f.Time))],
            IsElSyncAdvancing = _driver is EngineDriver engine && engine.IsElSyncAdvancing(Now),
            HasRpc = Document.Rpc is not null,
            BlockSeconds = _executionTime.Seconds,
            Facts = _driver is { } known ? NodeFactsMapper.Map(known.Facts, _steady.ClockAdjustment) : null,
            IsStuck = _pendingCall is { } call && PendingCallStatus.IsStuck(call.Step, Now - call.Since),
            HasSlowCall = Now - _pendingCall?.Since >= PendingCallStatus.ResponseGracePeriod,
            Failover = BuildFailoverReport(_driver is EngineDriver active ? active.LatestFailover : Document.OpenFailover),
            RecentRestarts = _driver?.CountRecentRestarts(Now) ?? 0,
        };
    }

    private FailoverReport? BuildFailoverReport(Failover? failover) => failover is null ? null : new()
    {
        Count = failover.Count,
        At = _steady.TimeOfDay(failover.At),
        Block = failover.Block,
        Driver = FindStoppedOpNode(failover),
        FailbackAt = failover.FailbackAt is { } at ? _steady.TimeOfDay(at) : null,
        FailbackBlock = failover.FailbackBlock,
    };

    /// <summary>
    /// Returns the op-node on the client's host, unless it kept advancing and thus drives another client. The name is kept when
    /// that op-node returns.
    /// </summary>
    private string? FindStoppedOpNode(Failover failover)
    {
        (string? name, ulong? tip) = opNodes.Find(Document.ChainId, _driver?.Server?.Address);
        if (name is not null && failover.FailbackAt is null && !(tip > failover.Block)) _stoppedOpNode = (failover.Block, name);
        return _stoppedOpNode.Block == failover.Block ? _stoppedOpNode.Name : null;
    }
}
