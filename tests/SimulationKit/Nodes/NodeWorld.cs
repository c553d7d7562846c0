using OpSync.Codec.Primitives;
using OpSync.Sync.Nodes;

namespace OpSync.SimulationKit.Nodes;

/// <summary>
/// Simulates a service that drives execution clients through L1 reorgs, sequencer reorgs and invalid signed blocks, while any
/// process can restart at any time. The seed determines the whole run.
/// </summary>
public sealed class NodeWorld : IFeedWorld
{
    /// <summary>Time within which every client must reach the tip after faults stop.</summary>
    private static readonly TimeSpan SettleMax = TimeSpan.FromMinutes(45);

    private static readonly TimeSpan SourcePeriod = TimeSpan.FromSeconds(2);

    /// <summary>Minimum downtime of a killed client.</summary>
    private static readonly TimeSpan RestartMin = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _start;
    private bool _isUp = true, _isAsked = true;

    public NodeWorld(NodePlan plan, int eventsKept = Trace.Usual)
    {
        (Plan, Trace, Random) = (plan, new Trace(eventsKept), new Random(plan.Seed));
        _start = Scheduler.Now;
        Chain = new DerivedChain(Random, plan.BlocksBefore, plan.SafeLag);
        Clients = [.. plan.Clients.Select((c, i) => new FedClient(this, c, $"client {i}"))];
        Scheduler.AfterAnyway(plan.BlockTime, Produce);
        Scheduler.AfterAnyway(Short(), AskSource);
        Scheduler.AfterAnyway(Short(), Follow);
    }

    public NodePlan Plan { get; }

    public EventScheduler Scheduler { get; } = new();

    public Trace Trace { get; }

    public Random Random { get; }

    public DerivedChain Chain { get; }

    public IReadOnlyList<FedClient> Clients { get; }

    /// <summary>True once faults have stopped.</summary>
    public bool IsFaultFree { get; private set; }

    /// <summary>Runs to completion.</summary>
    /// <exception cref="SimulationException">An invariant was violated, or a client is not at the tip at the end.</exception>
    public void Run()
    {
        while (!IsFaultFree && Scheduler.TryStep(TimeSpan.MaxValue)) { }
        TimeSpan limit = Scheduler.Now + SettleMax;
        while (Clients.FirstOrDefault(c => FindLack(c) is not null) is { } client)
        {
            if (!Scheduler.TryStep(limit))
                throw new SimulationException($"{client} {FindLack(client)}; {client.Feed.Driver.Status}");
        }

        foreach (FedClient client in Clients)
        {
            if (client.Mistake is { } mistake) throw new SimulationException($"{client}: {mistake}");
        }
    }

    /// <summary>Checks that all heads sent to a client are canonical and on one branch.</summary>
    public void OnChoose(NodeStep.UpdateForkchoice heads, BlockId? said)
    {
        if (heads.Finalized is { } final && !Chain.IsBelow(final, Chain.TrueFinalized))
            throw new SimulationException($"A client was sent {final} as finalized, but it is non-canonical");
        if (heads.Safe is { } safe && !(said is { } word && Chain.IsBelow(safe, word)))
            throw new SimulationException($"A client was sent {safe} as safe, and the trusted source reported {said}");
        foreach (BlockId? named in (BlockId?[])[heads.Head, heads.Safe, heads.Finalized])
        {
            if (named is { } block && block != Chain.Genesis && Chain.At(block.Number)?.Hash != block.Hash)
                throw new SimulationException($"A client was sent {block}, which was reorged out");
        }

        if ((heads.Safe ?? heads.Finalized) is { } below && !Chain.IsBelow(below, heads.Head))
            throw new SimulationException($"A client was sent the head {heads.Head} and {below}, not its ancestor");
    }

    public TimeSpan Short() => TimeSpan.FromMilliseconds(Random.Next(1, 50));

    private string? FindLack(FedClient client)
    {
        ClientModel model = client.Model;
        if (model.Head != Chain.Tip) return $"has the head {model.Head}, not {Chain.Tip}";
        if (model.Safe != Chain.TrueSafe) return $"has the safe block {model.Safe}, not {Chain.TrueSafe}";
        if (model.Finalized != Chain.TrueFinalized)
            return $"has the finalized block {model.Finalized}, not {Chain.TrueFinalized}";
        return client.Feed.Driver.Status.State == NodeState.AtTip ? null : "does not say that it is at the tip";
    }

    private void Produce()
    {
        // After a reorg, the sequencer catches up faster than real time.
        int due = Plan.BlocksBefore + (int)((Scheduler.Now - _start) / Plan.BlockTime);
        if (!IsFaultFree && due > Plan.BlocksBefore + Plan.Blocks) Calm();
        if (IsFaultFree && due > Plan.BlocksBefore + Plan.Blocks + 100) return;   // the sequencer stops
        Chain.Produce(Math.Clamp(due - (int)Chain.Tip.Number, 0, 10));
        if (Random.Next(10) == 0) Chain.Derive();
        if (!IsFaultFree && Random.Next(Plan.DisturbedEvery) == 0) Disturb();
        Scheduler.AfterAnyway(Plan.BlockTime, Produce);
    }

    private void AskSource()
    {
        if (_isUp && _isAsked)
        {
            (BlockId?, BlockId?) before = (Chain.Safe, Chain.Finalized);
            Chain.AskSource();
            if (before != (Chain.Safe, Chain.Finalized)) NotifyFeeds();
        }

        Scheduler.AfterAnyway(SourcePeriod, AskSource);
    }

    private void Follow()
    {
        if (_isUp && Chain.Follow()) NotifyFeeds();
        Scheduler.AfterAnyway(Random.Next(4) == 0 ? Short() * 20 : Short(), Follow);
    }

    private void NotifyFeeds()
    {
        foreach (FedClient client in Clients) client.Feed.Notify();
    }

    private void Calm()
    {
        IsFaultFree = true;
        Trace.Add(Scheduler.Now, "calm");
        foreach (FedClient client in Clients)
        {
            client.Feed.Calls.IsUp = true;
            client.Correct();
        }

        Scheduler.AfterAnyway(TimeSpan.FromMinutes(1), Repair);
    }

    private void Repair()
    {
        foreach (FedClient client in Clients) client.Repair();
        Scheduler.AfterAnyway(TimeSpan.FromMinutes(1), Repair);
    }

    private void Disturb()
    {
        FedClient client = Clients[Random.Next(Clients.Count)];
        TimeSpan time = Plan.BlockTime * Random.Next(1, 60);
        switch (Random.Next(8))
        {
            case 0:
                Trace.Add(Scheduler.Now, "killed", $"{client}", 0, time);
                client.Kill();
                TimeSpan down = time > RestartMin && Random.Next(2) == 0 ? time : RestartMin;
                Scheduler.AfterAnyway(down, () => client.Feed.Calls.IsUp = true);
                break;
            case 1 when _isUp:
                Trace.Add(Scheduler.Now, "the service is down", "", 0, time);
                _isUp = false;
                Chain.Silence();
                foreach (FedClient fed in Clients) fed.Feed.Stop();
                Scheduler.AfterAnyway(time, () =>
                {
                    _isUp = true;
                    foreach (FedClient fed in Clients) fed.Feed.Start();
                });
                break;
            case 2 when _isAsked:
                Trace.Add(Scheduler.Now, "the trusted source is silent", "", 0, time);
                _isAsked = false;
                Chain.Silence();
                Scheduler.AfterAnyway(time, () => _isAsked = true);
                break;
            case 3:
            case 4:
                bool isSafeLeft = Random.Next(2) == 0;
                int depth = Random.Next(1, Plan.ReplacedMax + 1);
                Trace.Add(Scheduler.Now, isSafeLeft ? "L1 goes back" : "blocks are replaced", "", (ulong)depth);
                Chain.Leave(depth, isSafeLeft);
                break;
            case 5:
                Chain.Produce(1);
                Trace.Add(Scheduler.Now, "a signed block is invalid", "", Chain.Tip.Number);
                BlockId wrong = Chain.Tip;
                foreach (FedClient all in Clients) all.Model.Bad.Add(wrong.Hash);
                Scheduler.AfterAnyway(time, () => LeaveWrong(wrong));
                break;
            case 6:
                Chain.Produce(1);
                Trace.Add(Scheduler.Now, "calls a good block invalid", $"{client}", Chain.Tip.Number);
                client.Model.Bad.Add(Chain.Tip.Hash);
                break;
            default:
                Trace.Add(Scheduler.Now, "somebody else drives", $"{client}", 0, time);
                for (TimeSpan at = default; at < time; at += SourcePeriod) Scheduler.AfterAnyway(at, client.Drive);
                break;
        }
    }

    private void LeaveWrong(BlockId wrong)
    {
        if (wrong.Number <= Chain.TrueFinalized.Number || !Chain.IsBelow(wrong, Chain.Tip)) return;
        Chain.Leave((int)(Chain.Tip.Number - wrong.Number) + 1, isSafeLeft: true);
    }
}
