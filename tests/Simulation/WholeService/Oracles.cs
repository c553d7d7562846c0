using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Simulation.WholeService;

/// <summary>The first violation of a guarantee in a run.</summary>
internal sealed record Violation(string Guarantee, int At, string Text);

/// <summary>
/// Compares what clients, a load balancer and an operator saw with the truth of the world. It calls no rule of the product.
/// </summary>
internal sealed class Oracles(ServiceWorld world)
{
    /// <summary>The documented default of the health check, in seconds.</summary>
    private const int AllowedLag = 30;

    /// <summary>Seconds by which a head may trail the sequencer's and be at the tip, including the age of a report.</summary>
    private const int TipLag = 20;

    /// <summary>The load balancer and the operator poll once a second, so they see a change that much later.</summary>
    private const int PollDelay = 1;

    private readonly Dictionary<(string Rule, string Subject), int> _since = [];
    private readonly Dictionary<Replica, int> _lastAvailableAt = [];
    private readonly Dictionary<Replica, int> _lastUnavailableAt = [];
    private readonly Dictionary<Replica, int> _lastRespondedAt = [];
    private readonly Queue<ulong> _bestHeadTimes = new();
    private int? _caughtUpAt;

    public List<Violation> Violations { get; } = [];

    /// <summary>Height of the highest block that OpSync sent as finalized.</summary>
    public ulong HighestFinalized { get; private set; }

    /// <summary>Called when OpSync starts a call that can change a client.</summary>
    public void OnWrite(Replica client, BlockId? finalized)
    {
        if (client.Plan.Driver == NodeSetup.Observe) Fail("G7", $"{client.Name} is observed, but got a write");
        if (world.Operator.IsPaused(client)) Fail("G7", $"{client.Name} got a write after its pause was confirmed");
        if (finalized is not { } block) return;

        // The world never reorgs a block that L1 has finalized, and may reorg any other.
        HighestFinalized = Math.Max(HighestFinalized, block.Number);
        if (!world.Chain.IsCanonical(block) || block.Number > world.Chain.Finalized.Number)
            Fail("G1", $"{client.Name} was sent {block} as finalized, but the chain has finalized {world.Chain.Finalized}");
    }

    /// <summary>Called when a rolling restart stops a replica.</summary>
    public void OnScript(Replica replica, int minAvailable)
    {
        bool wasServing = replica.Responds && IsCurrent(replica)
            && world.Operator.IsDrained(replica) == false && world.Now - _lastUnavailableAt.GetValueOrDefault(replica) > 15;
        int others = world.Replicas.Count(
            r => r != replica && world.Now - _lastAvailableAt.GetValueOrDefault(r) <= 3 + PollDelay);
        if (wasServing && others < minAvailable)
            Fail("G6", $"{replica.Name} was restarted while {others} of {minAvailable} other replicas were available");
    }

    public void OnSecond()
    {
        foreach (Replica replica in world.Replicas)
        {
            RecordAvailability(replica);
            CheckRemoval(replica);
            CheckAgreement(replica);
        }

        CheckFailOpen();
        CheckPlannedWork();
        CheckRecovery();
    }

    /// <summary>A fault counts against a rolling restart once G4 requires OpSync to have noticed it.</summary>
    private void RecordAvailability(Replica replica)
    {
        if (replica.Responds) _lastRespondedAt[replica] = world.Now;
        if (!replica.Responds || !IsAtTip(replica) || replica.Has(ServiceEventKind.EngineLost))
            _lastUnavailableAt[replica] = world.Now;

        int silence = world.Now - _lastRespondedAt.GetValueOrDefault(replica);
        bool isOut = replica.HasPortResponded ? silence > (replica.IsPortClosed ? 0 : 60) : !replica.IsUp && silence > TipLag;
        if (!isOut && IsAtTip(replica) && world.Operator.IsDrained(replica) != true) _lastAvailableAt[replica] = world.Now;
    }

    private void CheckRemoval(Replica replica)
    {
        bool passes = world.Views[replica].FailOpenCheck is { Passes: true };
        bool isNeedless = passes && world.Replicas.Any(r => r != replica && CanServe(r) && IsVisible(r) && IsCurrent(r));
        bool isPortDown = replica.HasPortResponded && !replica.Responds;
        Require("G4", replica, 3, passes && world.Operator.IsDrained(replica) == true, "passes although it is drained");
        Require("G4", replica, 3, isNeedless && isPortDown && replica.IsPortClosed, "passes although its port is closed");
        Require("G4", replica, 60, isNeedless && (isPortDown || !replica.IsUp), "passes although it does not respond");
        Require("G4", replica, 60, isNeedless && AgeOf(replica) > AllowedLag, "passes although another replica is current");
    }

    private void CheckFailOpen()
    {
        _bestHeadTimes.Enqueue(world.Replicas.Max(r => world.Chain.TimeOf(r.Model.Head)));
        if (_bestHeadTimes.Count > 300) _bestHeadTimes.Dequeue();

        bool passesNone = world.Views.Values.All(static view => view.FailOpenCheck is { Passes: false });
        foreach (Replica replica in world.Replicas)
        {
            bool isAmongBest = passesNone && CanServe(replica)
                && _bestHeadTimes.Max() - world.Chain.TimeOf(replica.Model.Head) <= AllowedLag;
            Require("G5", replica, 15, isAmongBest && IsVisible(replica), "can serve, but no replica passes");

            bool passesOnOldBranch = !world.Chain.IsCanonical(replica.Model.Head)
                && world.Views[replica].FailOpenCheck is { Status: ServingStatus.FailOpen }
                && world.Views[replica].PlainCheck is { Status: ServingStatus.ExcludedBranch };
            bool hasCanonical = world.Replicas.Any(r => CanServe(r) && IsVisible(r) && world.Chain.IsCanonical(r.Model.Head));
            Require("G5", replica, 15, passesOnOldBranch && hasCanonical, "passes on an excluded branch beside a canonical one");
        }
    }

    private void CheckAgreement(Replica replica)
    {
        if (world.Views[replica] is not { Status: { } status, PlainCheck: { } check })
        {
            _since.Keys.Where(key => key.Subject == replica.Name).ToList().ForEach(key => _since.Remove(key));
            return;
        }

        Require("G12", replica, 5, status.Serving != check.Status, "has another status in the list than in its health check");
        Require(
            "G12", replica, 5, status.State == NodeState.AtTip && check.Status == ServingStatus.Behind,
            "is listed as at the tip, but fails its health check as behind");
    }

    /// <summary>Checks maintenance that no other event overlaps or shortly precedes.</summary>
    private void CheckPlannedWork()
    {
        if (world.FindActive(ServiceEventKind.Maintenance) is not { } work) return;
        if (world.Plan.Events.Any(e => e != work && e.At <= world.Now && e.End + 180 > work.At)) return;

        if (FindWarnings().FirstOrDefault(i => i.Began >= ServiceWorld.TimeAt(work.At)) is { } warning)
            Fail("G10", $"planned work opened {warning.Code}: {warning.Text}");
    }

    private void CheckRecovery()
    {
        if (world.Now < ServicePlan.QuietAt) return;

        if (world.Replicas.All(r => r.IsUp && IsAtTip(r) && IsCurrent(r))) _caughtUpAt ??= world.Now;
        if (_caughtUpAt is null && world.Now >= ServicePlan.QuietAt + 290)
            Fail("G11", "the clients have not caught up 5 minutes after the last event");

        if (world.Now - _caughtUpAt >= 900 && FindWarnings().FirstOrDefault() is { } warning)
            Fail("G11", $"{warning.Code} is still open for {warning.Node ?? "the chain"}: {warning.Text}");
    }

    private IEnumerable<Incident> FindWarnings() =>
        (world.Process?.Health?.Troubles ?? []).Where(static i => i.Level > Severity.Notice);

    private bool CanServe(Replica replica) =>
        replica.Responds && world.Operator.IsDrained(replica) == false && !world.Operator.MayBeRestarting(replica);

    /// <summary>False if OpSync has no port through which it could learn that the replica runs.</summary>
    private static bool IsVisible(Replica replica) => replica.HasPortResponded || !replica.Has(ServiceEventKind.EngineLost);

    private bool IsCurrent(Replica replica) => AgeOf(replica) <= AllowedLag && world.Chain.IsCanonical(replica.Model.Head);

    private bool IsAtTip(Replica replica) =>
        world.Chain.TimeOf(replica.Model.Head) + TipLag >= world.Chain.TimeOf(world.Chain.Tip);

    private long AgeOf(Replica replica) =>
        world.Scheduler.Wall.ToUnixTimeSeconds() - (long)world.Chain.TimeOf(replica.Model.Head);

    /// <summary>Fails once a wrong state has lasted longer than the guarantee allows.</summary>
    private void Require(string guarantee, Replica replica, int seconds, bool isWrong, string text)
    {
        (string, string) key = (text, replica.Name);
        if (!isWrong) _since.Remove(key);
        else if (!_since.TryAdd(key, world.Now) && world.Now - _since[key] > seconds + PollDelay)
            Fail(guarantee, $"{replica.Name} {text}, since {_since[key]} s");
    }

    private void Fail(string guarantee, string text)
    {
        if (Violations.Any(v => v.Guarantee == guarantee)) return;

        IEnumerable<string> replicas = world.Views.Select(entry =>
            $"\n  {entry.Key.Name}: head {entry.Key.Model.Head.Number} of {world.Chain.Tip.Number}, "
            + $"{entry.Value.FailOpenCheck?.Status}, {entry.Value.Status?.State}. {entry.Value.Status?.Text}");
        Violations.Add(new Violation(guarantee, world.Now, text + string.Concat(replicas)));
    }
}
