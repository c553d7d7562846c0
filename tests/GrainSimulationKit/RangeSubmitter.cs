using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>
/// Posts the plan's ranges, pauses them, and waits for them to end. Retries failed calls, as a real API client does.
/// </summary>
internal sealed class RangeSubmitter(GrainWorld world)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, (RangeState State, TimeSpan At)> _ends = [];
    private int _open = world.Plan.Ranges.Count;

    public IReadOnlyList<RangeRecord> Ranges { get; } = [.. world.Plan.Ranges.Select(static r => new RangeRecord(r))];

    /// <summary>True once every range was posted and has ended.</summary>
    public bool IsDone => _open == 0;

    public RangeRecord this[string name] => Ranges.Single(r => r.Plan.Id == name);

    /// <summary>Returns a range's final state and the time since the start, or null if it has not ended.</summary>
    public (RangeState State, TimeSpan At)? EndOf(RangeRecord range) =>
        range.Id is { } id && _ends.TryGetValue(id, out (RangeState, TimeSpan) end) ? end : null;

    /// <summary>Returns true if the range was posted with an explicit anchor that has been reorged out.</summary>
    public bool NamesDeadAnchor(RangeRecord range) => range.Plan.Rank is TrustRank.Caller or TrustRank.Configured
        && world.Branch != 0 && range.Post?.Anchor != world.Plan.Chain(range.Plan.Chain).IdAt(range.Plan.Top, world.Branch);

    /// <summary>Returns the status of a range in the plan.</summary>
    public RangeReport Ask(string name) =>
        world.Wait(world.Silo.SureGrains.GetRange(this[name].Plan.Chain, this[name].Id ?? "none").GetReport());

    public void Post(RangeRecord range)
    {
        RangePlan plan = range.Plan;
        range.Post ??= new RangePost(
            plan.First, plan.Last, world.Plan.Chain(plan.Chain).IdAt(plan.Top, plan.Fork == 0 ? world.Branch : plan.Fork),
            plan.Rank, null, plan.Priority);
        _ = world.TryAsync(PostAsync, Period);

        async Task PostAsync()
        {
            RangePostResult posted = await world.Silo.Grains.GetChain(plan.Chain).PostRange(range.Post);
            if (posted.Refusal is { } refusal) world.Trace.Add(world.Scheduler.Now, "refused", plan.Id, detail: refusal);
            range.Id = posted.RangeId;
            Count();
            GoOn(range);
        }
    }

    /// <summary>Pauses, resumes or cancels a range, after all earlier commands for it.</summary>
    public void Order(RangeRecord range, DisturbanceKind order)
    {
        range.Orders.Enqueue(order);
        if (range.Orders.Count == 1) _ = OrderAsync(range);
    }

    /// <summary>Resends the calls that were pending when the previous process died.</summary>
    public void Resume()
    {
        foreach (RangeRecord range in Ranges.Where(r => r.Post is not null && EndOf(r) is null))
        {
            if (range.Id is null) Post(range);
            else GoOn(range);
        }
    }

    /// <summary>Records that a range has persisted its final state.</summary>
    public void OnEnded(string rangeId, RangeState state)
    {
        if (!_ends.TryAdd(rangeId, (state, world.Elapsed))) return;
        world.Trace.Add(world.Scheduler.Now, "range ends", rangeId, 0, state);
        Count();
    }

    private void Count() => _open = Ranges.Count(r => EndOf(r) is null);

    private void GoOn(RangeRecord range)
    {
        if (range.Id is null) return;
        _ = OrderAsync(range);
        _ = WatchAsync(range);
    }

    /// <summary>
    /// Polls a range, because the end notification is lost if the process dies. Also cancels a stalled range with a reorged
    /// anchor, as an operator would: such a range waits for peers that have the old branch, unless the anchor was once canonical
    /// locally.
    /// </summary>
    private async Task WatchAsync(RangeRecord range)
    {
        while (EndOf(range) is null)
        {
            await Task.Delay(5 * Period, world.Time);
            RangeReport report = await world.Silo.SureGrains.GetRange(range.Plan.Chain, range.Id!).GetReport();
            if (report.State >= RangeState.Complete) OnEnded(range.Id!, report.State);
            else if (report.IsStalled && NamesDeadAnchor(range)) Order(range, DisturbanceKind.Cancel);
        }
    }

    private async Task OrderAsync(RangeRecord range)
    {
        IChainGrain chain = world.Silo.Grains.GetChain(range.Plan.Chain);
        for (; range.Id is { } id && range.Orders.TryPeek(out DisturbanceKind order); range.Orders.Dequeue())
        {
            bool isPause = order == DisturbanceKind.Pause;
            await world.TryAsync(
                () => order == DisturbanceKind.Cancel ? chain.CancelRange(id) : chain.PauseRange(id, isPause), Period);
        }
    }
}
