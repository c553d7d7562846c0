using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.GrainSimulationKit.Hosting;
using OpSync.Sync.Peers;
using static OpSync.GrainSimulationKit.Checks;
using static OpSync.Simulation.Service;

namespace OpSync.Simulation.Ranges;

/// <summary>
/// One seed of G14: four callers post, pause and cancel ranges whose blocks are all due for pruning, while silos are lost.
/// Other callers try to stop those ranges, and only an administrator's explicit command may succeed for a shared one.
/// In every third seed, they compete with a large backfill for a peer's rate limit.
/// </summary>
internal sealed class CallerRun
{
    private static readonly string[] Callers = ["a", "b", "c", "d"];
    private static readonly string[] LostGrains = ["chain", "syncrange", "storekeeper"];

    /// <summary>Longer than the limit on the delay of pruning, so that a busy seed reaches it.</summary>
    private static readonly TimeSpan Length = TimeSpan.FromMinutes(80);

    /// <summary>A wait for pruning, a pause, and a few lost calls with their timeouts.</summary>
    private static readonly TimeSpan CompletionMax = TimeSpan.FromMinutes(12);

    /// <summary>An hour, and a minute for each of a few passes that a lost call or silo prevents.</summary>
    private static readonly TimeSpan PruningDelayMax = TimeSpan.FromMinutes(65);

    /// <summary>At this rate, the backfill takes 25 minutes, so a range that waits for it exceeds its maximum.</summary>
    private static readonly PeerPolicyOptions RateLimit = new() { Rate = 2, Burst = 2, LearnsRate = false };

    /// <summary>It is above the tip and has a caller's rank, so it does not affect pruning.</summary>
    private static readonly RangePost Backfill = NewRangePost(10_001, 13_000, TrustRank.Caller);

    private readonly Random _random;
    private readonly GrainWorld _world;
    private readonly Dictionary<string, Job> _jobs = [];
    private readonly bool _hasBackfill;
    private DateTimeOffset? _dueSince;

    public CallerRun(int seed, int backfillPriority = -100)
    {
        _random = new Random(seed);
        _hasBackfill = seed % 3 == 2;
        _world = PrunedWorld.Start(seed, loss: seed % 2 == 0 ? 0 : 0.002, _hasBackfill ? RateLimit : null);
        _world.Store().PruningDelay = PruneAsync;
        if (_hasBackfill) Retry(() => _world.ChainGrain.PostRange(Backfill with { Priority = backfillPriority }));
    }

    public GrainWorld World => _world;

    /// <exception cref="SimulationKit.SimulationException">G14 was violated.</exception>
    public void Run()
    {
        if (_hasBackfill) CheckShareOfRateLimit();
        int pauseMax = _random.Next(20, 200);
        while (_world.Elapsed < Length)
        {
            // Commands in one burst overlap, because a range takes about a second.
            for (int i = _random.Next(1, 5); i > 0; i--) Act();
            _world.Pass(_random.NextDouble() * pauseMax);
            Check();
        }

        _world.RunOn(CompletionMax);
        Check();
        _world.RunOn(TimeSpan.FromMinutes(35));
        Check();
        Require(_dueSince is null, $"blocks remain after every deadline has passed");
    }

    /// <summary>Alone, the range takes 20 s. The rest of the wait is for lost calls.</summary>
    private void CheckShareOfRateLimit()
    {
        _world.Pass(5);
        string id = Retry(() => _world.ChainGrain.PostRange(NewRangePost(101, 140))).RangeId!;
        _world.Pass(120);
        RangeReport range = Retry(() => _world.Grains.GetRange(Scenario.ChainId, id).GetReport());
        Require(range.State == RangeState.Complete, $"{id} is still {range.State} beside the backfill");
    }

    private void Act()
    {
        string caller = Callers[_random.Next(Callers.Length)];
        switch (_random.Next(12))
        {
            case 0: _world.Restart(); break;
            case 1: LoseGrains(GrainType.Create(LostGrains[_random.Next(LostGrains.Length)])); break;
            case 2 or 3: ShareAndLeave(caller, Callers[_random.Next(Callers.Length)]); break;
            case 4: Intrude(Post(caller, DrawRange())); break;
            case 5: StopAsAdministrator(); break;
            case 6: PauseAsAdministrator(caller); break;
            default: Post(caller, DrawRange()); break;
        }
    }

    private RangePost DrawRange()
    {
        ulong first = 101 + (10 * (ulong)_random.Next(4));
        return NewRangePost(first, first + (_random.Next(2) == 0 ? 9UL : 39));
    }

    private string Post(string caller, RangePost range)
    {
        RangePost post = range with { Caller = caller, Priority = _random.Next(-2, 3) };
        string id = Retry(() => _world.Silo.Grains.GetChain(Scenario.ChainId).PostRange(post)).RangeId!;
        _jobs.TryAdd(id, new Job(_world.Now));
        _jobs[id].Owners.Add(caller);
        return id;
    }

    /// <summary>A caller posts a range and tries to pause it, before or after another posts it too. Then it cancels.</summary>
    private void ShareAndLeave(string caller, string other)
    {
        RangePost range = DrawRange();
        string id = Post(caller, range);
        bool pausesFirst = _random.Next(2) == 0;
        if (pausesFirst) Send(new RangeCommand(id, RangeAction.Pause, caller));
        Post(other, range);
        if (!pausesFirst) Send(new RangeCommand(id, RangeAction.Pause, caller));
        _jobs[id].Owners.Remove(caller);
        for (int i = _random.Next(1, 3); i > 0; i--) Send(new RangeCommand(id, RangeAction.Cancel, caller));
    }

    /// <summary>A caller that never posts, with or without a token, sends any command.</summary>
    private void Intrude(string id)
    {
        RangeAction[] actions = Enum.GetValues<RangeAction>();
        RangeCommand command = new(
            id, actions[_random.Next(actions.Length)], _random.Next(2) == 0 ? "" : "stranger", IsForced: _random.Next(4) == 0);
        RangeCommandResult result = Send(command);
        Require(result is RangeCommandResult.Forbidden or RangeCommandResult.Ended, $"{command} had the result {result}");
    }

    /// <summary>An administrator cancels a range of two callers, without force and then with it.</summary>
    private void StopAsAdministrator()
    {
        RangePost range = DrawRange();
        string id = Post(Callers[0], range);
        if (Post(Callers[1], range) != id) return;   // the first one has already completed
        RangeCommand command = new(id, RangeAction.Cancel, "operator", IsAdministrator: true);
        RangeCommandResult result = Send(command);
        Require(result is RangeCommandResult.Shared or RangeCommandResult.Ended, $"{command} had the result {result}");

        _jobs[id].Owners.Clear();
        Send(command with { IsForced = true });
        RangeState state = Retry(() => _world.Grains.GetRange(Scenario.ChainId, id).GetReport()).State;
        Require(state >= RangeState.Complete, $"{id} is still {state} after a forced cancellation");
    }

    /// <summary>An administrator pauses a range, and its owner tries to continue it after the chain's grain was lost.</summary>
    private void PauseAsAdministrator(string caller)
    {
        RangePost range = DrawRange();
        RangeCommand pause = new(Post(caller, range), RangeAction.Pause, "operator", IsAdministrator: true, IsForced: true);
        if (Send(pause) == RangeCommandResult.Ended) return;
        LoseGrains(GrainType.Create("chain"));

        // The range may have received its last block before the pause.
        RangeCommandResult result = Send(new RangeCommand(pause.RangeId, RangeAction.Resume, caller));
        Require(result is RangeCommandResult.PausedByAdministrator or RangeCommandResult.Ended, $"resuming returned {result}");
        Send(pause with { Action = RangeAction.Resume });
    }

    private RangeCommandResult Send(RangeCommand command) =>
        Retry(() => _world.Silo.Grains.GetChain(Scenario.ChainId).ExecuteRangeCommand(command));

    /// <summary>Ends activations as the loss of one silo of a cluster does, while the other grains continue.</summary>
    private void LoseGrains(GrainType type)
    {
        SimSilo silo = _world.Silo;
        foreach (GrainId grain in silo.ActiveGrains.Where(g => g.Type == type).ToArray()) silo.Lose(grain);
    }

    private T Retry<T>(Func<Task<T>> call)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return _world.Wait(call());
            }
            catch (Exception e) when (TransientErrors.IsTransient(e) && attempt < 20)
            {
                _world.Pass(1);
            }
        }
    }

    private async Task PruneAsync()
    {
        _dueSince = null;
        await Task.Delay(TimeSpan.FromSeconds(_random.Next(30)), _world.Time);
    }

    private void Check()
    {
        foreach ((string id, Job job) in _jobs.Where(static j => j.Value.Owners.Count > 0).ToArray())
        {
            RangeReport range = Retry(() => _world.Grains.GetRange(Scenario.ChainId, id).GetReport());
            if (range.State == RangeState.Complete)
            {
                if (HasBeenPruned(range)) _jobs.Remove(id);
                continue;
            }

            string owners = string.Join(", ", job.Owners);
            Require(range.State < RangeState.Complete, $"{id} is {range.State}, although {owners} still need it");
            Require(_world.Now - job.PostedAt < CompletionMax, $"{id} of {owners} is still {range.State}: {range.StallText}");
        }

        bool isDue = Enumerable.Range(101, 80).Any(n => _world.Store().At((ulong)n) is not null);
        _dueSince = isDue ? _dueSince ?? _world.Now : null;
        Require(!(_world.Now - _dueSince > PruningDelayMax), $"nothing was pruned since {_dueSince}");
    }

    /// <summary>Checks a completed range's deadline, and that its status admits missing blocks.</summary>
    private bool HasBeenPruned(RangeReport range)
    {
        string id = range.RangeId;
        Require(range.ReadableUntil - range.Ended >= TimeSpan.FromMinutes(2), $"{id} is readable until {range.ReadableUntil}");
        if (_world.CountStored(range) == range.Total) return false;
        Require(_world.Now >= range.ReadableUntil, $"{id} was pruned before its deadline {range.ReadableUntil}");
        if (range.IsPruned) return true;

        // The status may be 2 s old. Meanwhile, another range may fetch the blocks again.
        _world.Pass(2);
        RangeReport later = Retry(() => _world.Grains.GetRange(Scenario.ChainId, id).GetReport());
        Require(later.IsPruned || _world.CountStored(range) == range.Total, $"{id} reports missing blocks as stored");
        return true;
    }

    private sealed record Job(DateTimeOffset PostedAt)
    {
        /// <summary>The callers whose post was acknowledged, and that have not tried to cancel since.</summary>
        public SortedSet<string> Owners { get; } = [];
    }
}
