using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for posted ranges. A fault of the service is a warning, and a caller's mistake only a notice.</summary>
internal static class RangeHealthRules
{
    /// <param name="lacksPeers">True if another finding reports that the chain has no usable peer.</param>
    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, ChainReport chain, bool lacksPeers)
    {
        // The problems of internal ranges are reported by the tip check.
        ILookup<bool, RangeReport> byMistake = snapshot.Ranges.Select(CountRetryAsStall).Where(IsStuck)
            .ExceptBy(chain.InternalRangeIds, static r => r.RangeId).ToLookup(r => IsMistake(r, snapshot));
        RangeReport[] faults =
        [
            .. byMistake[false].Where(r => !IsQueued(r, snapshot) && !(lacksPeers && r.Stall == StallReason.NoPeers))
                .Where(r => !PeerHealthRules.ExplainsStall(r, snapshot)),
        ];
        HealthFinding?[] stalls =
            [ReportStalls(Conditions.RangeStalled, faults), ReportStalls(Conditions.RangeUnverified, [.. byMistake[true]])];
        return stalls.OfType<HealthFinding>().Concat(chain.FailedRanges.Select(r => ReportFailure(chain.ChainId, r)));
    }

    /// <summary>True if a range is stalled, other than by a wait that OpSync or its owner has chosen.</summary>
    public static bool IsStuck(RangeReport range) => range.IsStalled && !CallerQuotaRules.IsRefusal(range.StallText)
        && range.Stall is not (StallReason.WaitingForOtherRange or StallReason.WaitingForPruning or StallReason.Paused);

    /// <summary>True if a range only waits for its turn, because callers request more blocks than the limits allow.</summary>
    public static bool IsQueued(RangeReport range, ChainSnapshot snapshot) =>
        range.Stall is StallReason.RateLimited or StallReason.MemoryShort && snapshot.Chain is { } chain
        && (chain.StreamBlocksPerSecond > 0
            || snapshot.Ranges.Any(r => r.BlocksPerSecond > 0 && chain.RangeIds.Contains(r.RangeId)));

    /// <summary>True if a range waits for a caller's own anchor, which peers contradict or which is above the tip.</summary>
    /// <remarks>A peer that contradicts the anchor gets a cooldown, so the range then also appears to lack peers.</remarks>
    public static bool IsMistake(RangeReport range, ChainSnapshot snapshot)
    {
        if (snapshot.Chain?.Ranges.FirstOrDefault(r => r.Id == range.RangeId)?.CallersAnchor is not { } anchor) return false;
        bool waitsForPeers = range.Stall is StallReason.None or StallReason.HashMismatch or StallReason.NobodyHasHeight
            or StallReason.NoPeers or StallReason.RateLimited;
        bool isAboveTip = snapshot.Heads is { State: not FollowState.Off, Unsafe: { } tip } && anchor > tip.Id.Number;
        return waitsForPeers && (range.IsDisputed || (isAboveTip && range.Cursor == anchor));
    }

    /// <summary>A range reports no stall during a retry, which would restart the grace period every few seconds.</summary>
    private static RangeReport CountRetryAsStall(RangeReport range) =>
        range is { IsRetrying: true, Stall: StallReason.None, RecentBlocksPerSecond: 0, Missing: [var next, ..] }
            ? range with { Stall = StallReason.NobodyHasHeight, StallText = $"No peer served block {next}. Retrying." }
            : range;

    /// <summary>Ranges usually stall for the same reason, so they are reported once, with one range as the example.</summary>
    private static HealthFinding? ReportStalls(Condition condition, RangeReport[] stalled)
    {
        if (stalled is []) return null;
        RangeReport one = stalled.GroupBy(static r => r.Stall).MaxBy(static g => g.Count())!.First();
        string owners = FormatOwners(stalled.SelectMany(static r => r.PostedBy ?? []));
        string subject = stalled.Length == 1
            ? $"The range of {FormatBlocks(one.First, one.Last)}{owners} is" : $"{stalled.Length} ranges{owners} are";
        return new HealthFinding(condition, $"{subject} stalled. {one.StallText}")
        {
            Range = one.Id,
            GracePeriod = ChainHealthRules.StallGracePeriod,
            IsDelay = true,
        };
    }

    private static HealthFinding ReportFailure(ulong chainId, FailedRangeReport range)
    {
        string id = RangeName.Format(chainId, range.Id);
        string blocks = FormatBlocks(range.Heights.First, range.Heights.Last);
        string text = $"The range of {blocks}{FormatOwners(range.Owners)} failed. {range.Text}";
        return new HealthFinding(Conditions.RangeFailed, text)
        {
            Range = id,
            Since = range.Ended,
            GracePeriod = TimeSpan.Zero,
            IsMinor = range.IsMistake,
            Advice = range.IsMistake
                ? $"The owner can correct the request and post it again, or withdraw with 'opsync ranges cancel {id}'."
                : Conditions.RangeFailed.Advice,
        };
    }

    /// <summary>Returns the clause that names the owners in a finding; empty if there are none.</summary>
    public static string FormatOwners(IEnumerable<string> owners) =>
        Incidents.FormatNames(owners.Distinct().Select(static o => o is "" ? "a caller without a token" : o)) is { } names
            ? $", posted by {names}," : "";

    private static string FormatBlocks(ulong first, ulong last) =>
        string.Create(CultureInfo.InvariantCulture, $"blocks {first:N0} to {last:N0}");
}
