using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.Driving;
using static OpSync.GrainSimulationKit.WholeService.ServiceEventKind;

namespace OpSync.GrainSimulationKit.WholeService.Oracles;

/// <summary>Checks the invariants of ADR 12 that the guarantees do not state: what clients are sent, and by whom.</summary>
internal sealed class DriverOracle(ServiceWorld world)
{
    public const string Name = nameof(Sabotage.Driver);

    /// <summary>Seconds for which a client may stall when one of its drivers stops.</summary>
    private const int FailoverSeconds = 10;

    /// <summary>Seconds until OpSync yields to an op-node that has returned, if that gets blocks earlier or later.</summary>
    private const int FailbackSeconds = 10, LateFailbackSeconds = 615;

    /// <summary>Seconds for which two instances may both drive. Their probes can collide a few times.</summary>
    private const int OverlapSeconds = 120;

    /// <summary>An instance that has sent no update for this many seconds no longer drives.</summary>
    private const int IdleSeconds = 10;

    /// <summary>Quiet seconds after which every node must be at the tip.</summary>
    private const int SettleSeconds = 120;

    private readonly Dictionary<(Replica, Instance), int> _updatedAt = [];
    private readonly Dictionary<Replica, TimeSpan> _advancedAt = [];
    private readonly Dictionary<Replica, ulong> _dueAtEnd = [];

    /// <summary>The longest time between two updates that advanced a client, after the first minute.</summary>
    public TimeSpan LongestStall { get; private set; }

    /// <summary>Checks an update before the client applies it.</summary>
    public void OnForkchoiceUpdate(Instance sender, Replica client, NodeStep.UpdateForkchoice update, BlockId? safe)
    {
        _updatedAt[(client, sender)] = world.Now;
        if (update.Head.Number > client.Model.Head.Number) RecordAdvance(client);

        TrueChain chain = client.Chain;
        bool mayMissReorg = world.Heads.MayMissReorg(sender, chain);
        bool isOwnHead = update.Head == client.Model.Head;
        bool wasReportedSafe = safe is not { } block || chain.WasSafe(block) || chain.WasMarked(block);
        Require(wasReportedSafe, "a block without a batch was sent as safe");
        Require(mayMissReorg || safe is null || chain.IsCanonical(safe.Value), "a non-canonical block was sent as safe");
        Require(mayMissReorg || isOwnHead || IsCanonicalOrInvalid(client, update.Head), "a dead block was sent as the head");
        Require(MayDescend(client, update.Head, safe ?? update.Tags.Finalized), "a tag is no ancestor of the head");
        if (!HasOneDriver(client) || MayDescend(client, update.Head, client.Model.Head)) return;

        Require(mayMissReorg || !client.IsOnCanonicalChain, "a head was lowered without a reorg");
        Require(update.Store != StoreAccess.None, "a client was reorged on the tip path");

        void Require(bool condition, string rule)
        {
            if (!condition) Fail(rule, $"{client.Name} at {client.Model.Head} got {update}");
        }
    }

    public void OnSecond()
    {
        foreach (Replica replica in world.Replicas)
        {
            CheckClient(replica);
            CheckDrivers(replica);
            if (world.Now == world.Plan.Seconds - FailoverSeconds) _dueAtEnd[replica] = replica.DueHeight;
        }

        if (world.Now == world.Plan.Seconds && world.Now >= world.QuietSince + SettleSeconds) CheckEnd();
    }

    private static bool IsCanonicalOrInvalid(Replica client, BlockId block) =>
        client.Chain.IsCanonical(block) || client.Chain.Find(block.Hash) is null;

    /// <summary>False if the client's blocks show that a block does not descend from another.</summary>
    private static bool MayDescend(Replica client, BlockId block, BlockId? ancestor)
    {
        if (ancestor is not { } lower) return true;

        while (block.Number > lower.Number && !client.Chain.IsCanonical(block))
        {
            if (client.Model.Find(block.Hash) is not { Parent: var parent }) return true;
            block = new BlockId(block.Number - 1, parent);
        }

        return block == lower || (block.Number > lower.Number && client.Chain.IsCanonical(lower));
    }

    private bool HasOneDriver(Replica client) =>
        !client.Plan.HasOpNode && world.Instances.Count == 1 && !HasBegun(client, DuplicateActivation);

    private bool HasBegun(Replica client, ServiceEventKind kind) => client.Events.Any(e => e.Kind == kind && e.At <= world.Now);

    private void RecordAdvance(Replica client)
    {
        TimeSpan now = world.Scheduler.Now;
        TimeSpan stall = now - _advancedAt.GetValueOrDefault(client);
        if (world.Now > 60 && stall > LongestStall) LongestStall = stall;
        _advancedAt[client] = now;
    }

    private void CheckClient(Replica client)
    {
        bool mayReject = client.Chain.Invalid.Count > 0 || HasBegun(client, FalseRejection) || HasBegun(client, MissedHardfork);
        foreach (Instance instance in world.Instances)
        {
            NodeReport? status = instance.Views[client].Status;
            if (status?.Facts?.Refused is not null && !mayReject) Fail("a client votes against a valid block", status.Text);
            if (status?.State == NodeState.Standby && !status.IsObserved && HasOneDriver(client) && !client.Plan.HasPeers)
                Fail("OpSync is on standby without another driver", client.Name);
        }

        if (HasOneDriver(client) && client.Model.Mistakes is [var mistake, ..]) Fail("a client was sent a bad call", mistake);
        if (client.Model.IsStaged && !client.Model.IsAtWork && client.Plan.SyncMode == NodeSyncMode.ConsensusLayer)
            Fail("a client in consensus-layer mode began a staged sync", client.Name);
    }

    private void CheckDrivers(Replica client)
    {
        int driving = world.Instances.Count(i => _updatedAt.TryGetValue((client, i), out int at) && world.Now - at < IdleSeconds);
        if (driving > 1) FailAfter(OverlapSeconds + IdleSeconds, "two instances drive one client");
        if (world.Plan.Preset != Preset.Drivers) return;

        int failback = client.Plan.HasLateOpNode ? LateFailbackSeconds : FailbackSeconds;
        if (driving > 0 && client.IsOpNodeRunning) FailAfter(failback + IdleSeconds, "OpSync drives beside a running op-node");
        if (client.Age > FailoverSeconds + world.Plan.Timing.BlockTime.TotalSeconds)
            Fail("a client stalls although a driver is up", client.Name);

        void FailAfter(int seconds, string rule) => world.Violations.FailAfter(seconds, Name, rule, null, client);
    }

    private void CheckEnd()
    {
        foreach (Replica client in world.Replicas)
        {
            NodeReport?[] reports = [.. world.Instances.Select(i => i.Views[client].Status)];
            bool isAtHead = client.Plan.Head is null ? IsAtTip(client.Chain, client.Model.Head) : HasOwnHead(client);
            if (!isAtHead) Fail("a client does not end at the tip", $"{reports[0]?.Text}");
            if (client.Plan.Head is null && !reports.All(static r => r?.State is NodeState.AtTip or NodeState.Standby))
                Fail("a client at the tip has another state", $"{client.Name}: {reports[0]?.State} {reports[0]?.Text}");
        }

        foreach (DrivenOpNode node in world.OpNodes.Where(n => !IsAtTip(n.Chain, n.Model.Executed)))
            Fail("an op-node does not end at the tip", $"{node.Name} has {node.Model.Executed}");
    }

    /// <summary>Such a head can move by several L1 epochs in the last second of a run.</summary>
    private bool HasOwnHead(Replica client) =>
        client.IsOnCanonicalChain && client.Model.Head != client.Chain.Tip
        && (client.Lag <= (long)world.Plan.Timing.EpochSeconds || client.Model.Head.Number >= _dueAtEnd[client]);

    /// <summary>The latest blocks may still be in flight.</summary>
    private static bool IsAtTip(TrueChain chain, BlockId head) =>
        chain.IsCanonical(head) && chain.TimeOf(head) + 4 >= chain.TimeOf(chain.Tip);

    private void Fail(string rule, string detail) => world.Violations.Fail(Name, rule, detail);
}
