using System.Globalization;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;

namespace OpSync.Modules.Health.Rules;

/// <summary>Reports the streams of a chain that wait for a block or receipts that cannot be fetched, as one problem.</summary>
/// <remarks>
/// A stall is remembered until the block arrives or no stream awaits it. A range reports none during a retry, and a stalled chunk
/// is canceled and started again while other streams wait.
/// </remarks>
internal sealed class StreamHealthRules
{
    private const string ReceiptsAdvice =
        "If a data source is named, fix it, or add an RPC endpoint that serves the receipts. If memory is, raise its limit.";

    private readonly Dictionary<ulong, Dictionary<BlockRange, Stall>> _stalls = [];
    private readonly Dictionary<ulong, List<StalledStreams>> _lackingReceipts = [];

    public IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, TimeSpan clock)
    {
        if (snapshot.Chain is not { } chain) return [];
        Dictionary<BlockRange, Stall> previous = _stalls.GetValueOrDefault(chain.ChainId) ?? [];
        Dictionary<BlockRange, Stall> current = _stalls[chain.ChainId] = [];
        List<StalledStreams> stalled = [.. FindLackingReceipts(snapshot, clock)];
        foreach (StreamWait wait in chain.StreamWaits)
        {
            Stall? known = previous.GetValueOrDefault(wait.Heights);
            if (FindStall(wait, known, snapshot, clock) is not { } stall) continue;
            if (stall.Block == known?.Block) stall = stall with { Since = known.Since };
            current[wait.Heights] = stall;
            stalled.Add(new StalledStreams(wait.Streams, wait.Callers, stall, Conditions.StreamStalled.Advice));
        }

        if (stalled is []) return [];

        // Each block has its own grace period. Brief stalls at new blocks do not add up, and a missing report does not reset it.
        List<StalledStreams> lasting = stalled.FindAll(s => clock - s.Stall.Since >= ChainHealthRules.StallGracePeriod);
        List<StalledStreams> reported = lasting is [] ? stalled : lasting;
        return
        [
            new HealthFinding(Conditions.StreamStalled, Describe(reported))
            {
                Advice = reported.MinBy(static s => s.Stall.Block)!.Advice,
                GracePeriod = lasting is [] ? HealthFinding.KeepOpenOnly : TimeSpan.Zero,
                IsDelay = true,
            },
        ];
    }

    /// <summary>Uses the gateways' reports, so that it finds every cause, also one that is no failure of a data source.</summary>
    private List<StalledStreams> FindLackingReceipts(ChainSnapshot snapshot, TimeSpan clock)
    {
        List<StalledStreams> previous = _lackingReceipts.GetValueOrDefault(snapshot.Spec.ChainId) ?? [];
        if (snapshot.Streams is null) return previous;
        List<StalledStreams> current = _lackingReceipts[snapshot.Spec.ChainId] = [];
        IEnumerable<StreamReport> waiting = snapshot.Streams.Where(static s => s.StaleSeconds is null && s.LacksReceipts());
        foreach (IGrouping<ulong, StreamReport> streams in waiting.GroupBy(static s => s.Next))
        {
            TimeSpan since = previous.Find(s => s.Stall.Block == streams.Key)?.Stall.Since ?? clock;
            Stall stall = new(streams.Key, streams.First().WaitsFor!, since);
            current.Add(new StalledStreams(streams.Count(), [.. streams.Select(static s => s.Owner)], stall, ReceiptsAdvice));
        }

        return current;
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

    private static string Describe(List<StalledStreams> stalled)
    {
        Stall lowest = stalled.MinBy(static s => s.Stall.Block)!.Stall;
        int streams = stalled.Sum(static s => s.Count);
        string subject = streams == 1 ? "A stream is" : $"{streams} streams are";
        string others = stalled.Exists(s => s.Stall.Block != lowest.Block) ? " and higher ones" : "";
        string? tokens =
            Incidents.FormatNames(stalled.SelectMany(static s => s.Callers).Where(static c => c != "").Distinct());
        string text = string.Create(
            CultureInfo.InvariantCulture, $"{subject} waiting for block {lowest.Block}{others}. {lowest.Reason}");
        return tokens is null ? text : $"{text} Tokens: {tokens}.";
    }

    /// <param name="Since">Monotonic time at which the block was first found to be unavailable.</param>
    private sealed record Stall(ulong Block, string Reason, TimeSpan Since);

    private sealed record StalledStreams(int Count, string[] Callers, Stall Stall, string? Advice);
}
