using OpSync.Contracts.Monitoring;
using OpSync.Contracts.StateSync;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for state syncs. A fault of the service is a warning, and a caller's mistake only a notice.</summary>
internal static class StateHealthRules
{
    /// <summary>How long a failed state sync is reported, unless its owners withdraw.</summary>
    private static readonly TimeSpan FailureShown = TimeSpan.FromHours(1);

    public static IEnumerable<HealthFinding> Evaluate(IEnumerable<StateReport> states, DateTimeOffset now)
    {
        ILookup<bool, StateReport> byMistake = states.Where(s => IsStalled(s) || HasFailed(s, now))
            .ToLookup(static s => s is { IsUnserved: true, PostedBy: not null });
        foreach (StateReport fault in byMistake[false]) yield return ReportFault(fault);
        if (byMistake.Contains(true)) yield return ReportMistakes([.. byMistake[true]]);
    }

    private static bool IsStalled(StateReport state) =>
        state is { State: StateSyncState.Running, ItemsPerSecond: 0, Note: not null };

    private static bool HasFailed(StateReport state, DateTimeOffset now) =>
        state.State == StateSyncState.Failed && state.Ended > now - FailureShown && state.PostedBy is not []
        && !CallerQuotaRules.IsRefusal(state.Text);

    private static HealthFinding ReportFault(StateReport state)
    {
        string subject = FormatSubject([state]);
        if (IsStalled(state))
        {
            return new HealthFinding(Conditions.StateStalled, $"{subject} is stalled. {state.Note}")
            {
                GracePeriod = ChainHealthRules.StallGracePeriod,
            };
        }

        return new HealthFinding(Conditions.StateFailed, $"{subject} failed. {state.Note}")
        {
            Since = state.Ended,
            GracePeriod = TimeSpan.Zero,
        };
    }

    /// <summary>A chain has one such incident, so it names the owners of all the syncs.</summary>
    private static HealthFinding ReportMistakes(StateReport[] states) =>
        new(Conditions.StateUnavailable, $"{FormatSubject(states)} cannot finish. {states[0].Note}")
        {
            GracePeriod = Array.TrueForAll(states, IsStalled) ? ChainHealthRules.StallGracePeriod : TimeSpan.Zero,
        };

    private static string FormatSubject(StateReport[] states)
    {
        string owners = RangeHealthRules.FormatOwners(states.SelectMany(static s => s.PostedBy ?? []));
        return states is [var one] ? $"The state sync at block {one.Number}{owners}" : $"{states.Length} state syncs{owners}";
    }
}
