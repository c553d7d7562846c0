using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports the streams of a chain that wait for a block that cannot be fetched, as one problem.</summary>
/// <remarks>
/// A stall is remembered until the block arrives or no stream awaits it. A range reports none during a retry, and a stalled chunk
/// is canceled and started again while other streams wait.
/// </remarks>
internal sealed class StreamHealthRules
{
    private readonly Dictionary<ulong, Dictionary<BlockRange, Stall>> _stalls = [];

    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (snapshot.Chain is not { } chain) return [];
        Dictionary<BlockRange, Stall> previous = _stalls.GetValueOrDefault(chain.ChainId) ?? [];
        Dictionary<BlockRange, Stall> current = _stalls[chain.ChainId] = [];
        List<(StreamWait Wait, Stall Stall)> stalled = [];
        foreach (StreamWait wait in chain.StreamWaits)
        {
            Stall? known = previous.GetValueOrDefault(wait.Heights);
            if (FindStall(wait, known, snapshot, clock) is not { } stall) continue;
            if (stall.Block == known?.Block) stall = stall with { Since = known.Since };
            current[wait.Heights] = stall;
            stalled.Add((wait, stall));
        }

        if (stalled is []) return [];

        // Each block has its own grace period. Brief stalls at new blocks do not add up, and a missing report does not reset it.
        List<(StreamWait Wait, Stall Stall)> lasting =
            stalled.FindAll(s => clock - s.Stall.Since >= ChainHealthRules.StallGracePeriod);
        return
        [
            new HealthFinding(Conditions.StreamStalled, Describe(lasting is [] ? stalled : lasting))
            {
                GracePeriod = lasting is [] ? HealthFinding.KeepOpenOnly : TimeSpan.Zero,
                IsDelay = true,
            },
        ];
    }

    /// <remarks>Waiting for a limit or for pruning is normal, and neither begins nor ends a stall.</remarks>
    private static Stall? FindStall(StreamWait wait, Stall? known, ChainSnapshot snapshot, TimeSpan clock) => wait.Cause switch
    {
        StreamWaitCause.Fetching =>
            FindChunkStall(snapshot.AwaitedChunks.FirstOrDefault(r => r.RangeId == wait.RangeId), known, snapshot, clock),
        StreamWaitCause.Anchor => IsLinking(snapshot) ? null : new Stall(wait.Heights.First, "No anchor verifies it.", clock),
        StreamWaitCause.Limit or StreamWaitCause.Pruning => known,
    };

    private static Stall? FindChunkStall(RangeReport? chunk, Stall? known, ChainSnapshot snapshot, TimeSpan clock)
    {
        if (chunk is not { State: RangeState.Running }) return known;
        if (RangeHealthRules.IsQueued(chunk, snapshot) || PeerHealthRules.ExplainsStall(chunk, snapshot)) return null;
        if (RangeHealthRules.IsStuck(chunk))
            return new Stall(chunk.Missing is [var next, ..] ? next : chunk.First, chunk.StallText, clock);

        // A range fetches downward. Until it has started, it has neither a cursor nor stages.
        bool isMissing = chunk.Stages is null || chunk.Cursor >= known?.Block;
        return isMissing ? known : null;
    }

    /// <summary>True while the blocks that link a source's safe head are arriving, as after a new installation.</summary>
    private static bool IsLinking(ChainSnapshot snapshot) => snapshot.Chain!.Ranges.Any(
        r => r is { Kind: RangeKind.HeadGap, BlocksPerSecond: > 0 } && r.Heights.Last < snapshot.Heads?.From);

    private static string Describe(List<(StreamWait Wait, Stall Stall)> stalled)
    {
        Stall lowest = stalled.MinBy(static s => s.Stall.Block).Stall;
        int streams = stalled.Sum(static s => s.Wait.Streams);
        string subject = streams == 1 ? "A stream is" : $"{streams} streams are";
        string others = stalled.Exists(s => s.Stall.Block != lowest.Block) ? " and higher ones" : "";
        string? tokens =
            Incidents.FormatNames(stalled.SelectMany(static s => s.Wait.Callers).Where(static c => c != "").Distinct());
        string text = string.Create(
            CultureInfo.InvariantCulture, $"{subject} waiting for block {lowest.Block}{others}. {lowest.Reason}");
        return tokens is null ? text : $"{text} Tokens: {tokens}.";
    }

    /// <param name="Since">Monotonic time at which the block was first found to be unavailable.</param>
    private sealed record Stall(ulong Block, string Reason, TimeSpan Since);
}
