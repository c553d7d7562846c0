namespace OpSync.Sync.Chains;

/// <summary>Lists the failed ranges of a chain until their owners withdraw, their blocks are stored, or an hour passes.</summary>
internal sealed class RangeFailureList(ChainState state)
{
    /// <summary>Maximum number of callers' mistakes, and of other failures. Further ones are not listed.</summary>
    private const int FailuresMax = 64;

    /// <summary>The same for one set of owners. Each failure is an incident, so a looping script must not flood them.</summary>
    private const int OwnerFailuresMax = 8;

    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private int _checked;

    /// <summary>Records the failure of a range, or ends the failures whose blocks it has stored.</summary>
    public void OnClosed(OpenRange range, RangeProgress last, ChainTime now)
    {
        if (last is { Result: RangeResult.Complete, HasConflict: false })
            state.Failures.RemoveAll(f => range.Heights.Contains(f.First) && range.Heights.Contains(f.Last));
        bool hasFailed = last.Result is RangeResult.AnchorMismatch or RangeResult.DoesNotAttach or RangeResult.DeadlinePassed;
        if (!hasFailed || range.Kind != RangeKind.Posted || RangeOwners.IsAbandoned(range)) return;

        // If a fault of the service caused a missed deadline, the range's stall has reported it.
        bool isMistake = last.Result != RangeResult.AnchorMismatch || range.HasCallersAnchor || range.IsAnchorWithdrawn;
        string[] owners = RangeOwners.ListCallers(range) ?? [];
        List<RangeFailure> alike = state.Failures.FindAll(f => f.IsMistake == isMistake);
        if (alike.Count >= FailuresMax || alike.Count(f => f.Owners.SequenceEqual(owners)) >= OwnerFailuresMax) return;
        state.Failures.Add(new RangeFailure(range.Id, range.Heights.First, range.Heights.Last, now.Wall, last.StallText, owners)
        {
            IsMistake = isMistake,
            HasStoredBlocks = last.Result == RangeResult.DoesNotAttach,
        });
    }

    /// <summary>Executes a command for a range that has ended. A cancellation withdraws from its failure.</summary>
    public RangeCommandResult Execute(string rangeId, CallerCommand command, ChainDecision decision)
    {
        int index = state.Failures.FindIndex(f => f.Id == rangeId);
        if (index < 0 || command.Action != RangeAction.Cancel) return RangeCommandResult.Ended;
        RangeFailure failure = state.Failures[index];
        bool isForAll = command.IsForced || !failure.Owners.Contains(command.Caller);
        if (isForAll && !command.IsAdministrator) return RangeCommandResult.Ended;

        string[] others = isForAll ? [] : [.. failure.Owners.Where(o => o != command.Caller)];
        if (others is []) state.Failures.RemoveAt(index);
        else state.Failures[index] = failure with { Owners = others };
        decision.MustWrite = true;
        return RangeCommandResult.Withdrawn;
    }

    /// <summary>Returns the failure whose blocks to look up, or null. They take turns, so a review costs one query.</summary>
    public RangeFailure? TakeNextToCheck()
    {
        List<RangeFailure> lacking = state.Failures.FindAll(static f => !f.HasStoredBlocks);
        if (lacking is []) return null;
        _checked = (_checked + 1) % lacking.Count;
        return lacking[_checked];
    }

    /// <summary>Ends a failure whose blocks are all stored.</summary>
    public void OnStored(string rangeId, ChainDecision decision) =>
        decision.MustWrite |= state.Failures.RemoveAll(f => f.Id == rangeId) > 0;

    public void Expire(ChainTime now, ChainDecision decision) =>
        decision.MustWrite |= state.Failures.RemoveAll(f => (now.Wall - f.Ended).Duration() >= Lifetime) > 0;
}

/// <summary>A posted range that has failed.</summary>
/// <param name="Text">Human-readable reason.</param>
/// <param name="Owners">The callers that have not withdrawn.</param>
internal sealed record RangeFailure(string Id, ulong First, ulong Last, DateTimeOffset Ended, string Text, string[] Owners)
{
    /// <summary>True if the caller's own anchor, lower link or deadline ended the range.</summary>
    public bool IsMistake { get; init; }

    /// <summary>True if the range failed with all its blocks stored. Only a range that completes then ends the failure.</summary>
    public bool HasStoredBlocks { get; init; }
}
