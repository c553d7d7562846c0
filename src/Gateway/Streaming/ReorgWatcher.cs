using OpSync.Contracts.Heads;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Detects reorgs that affect blocks a stream has already sent.</summary>
/// <remarks>
/// <code>
/// sent:     7  8  9
/// stored:   7  8' 9' 10'     the next block does not link to the last one sent
/// or        7  8'            there is no next block, but the stream must still rewind
/// </code>
/// </remarks>
internal sealed class ReorgWatcher(IGrainFactory grains, HeadsReportCache heads, ulong chainId)
{
    private static readonly TimeSpan WaitStep = TimeSpan.FromSeconds(10);

    /// <summary>Time allowed for the chain to report a reorg after the store has replaced blocks.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(3);

    private long _seen;

    /// <summary>Marks reorgs from before the stream started as seen.</summary>
    public async Task BeginAsync()
    {
        if (await heads.FindAsync(chainId) is { } report) MarkSeen(report);
    }

    /// <summary>Returns all new reorgs merged into one, or null if none affects the sent blocks.</summary>
    /// <param name="last">Height of the last block sent.</param>
    public async Task<Reorg?> FindAsync(ulong last, CancellationToken cancellationToken)
    {
        IHeadGrain grain = grains.GetHeads(chainId);
        await grain.Poke().WaitAsync(cancellationToken);   // an idle grain rarely reads the reorgs of other components
        HeadsReport report = await grain.GetReport().WaitAsync(cancellationToken);
        for (bool isLate = false; ;)
        {
            if (Take(report, last) is { } found) return found;

            // Outside the range that is kept contiguous, a reorg may never be reported.
            bool isKept = report.From <= last && (report.Stored is not { } stored || stored.Number <= last);
            if (isLate && !isKept) return null;
            isLate = !isKept;
            report = await grain.Wait(report.Sequence, isKept ? WaitStep : ReportTimeout).WaitAsync(cancellationToken);
        }
    }

    /// <summary>Merges a report's new reorgs that affect the sent blocks into one.</summary>
    /// <param name="last">Height of the last block sent.</param>
    public Reorg? Take(HeadsReport report, ulong last)
    {
        Reorg[] found = [.. report.Reorganisations.Where(r => r.Sequence > _seen && r.First <= last)];
        if (found is not [var earliest, ..]) return null;
        MarkSeen(report);
        return found[^1] with { First = found.Min(static r => r.First), Left = earliest.Left };
    }

    private void MarkSeen(HeadsReport report) => _seen = report.Reorganisations is [.., var latest] ? latest.Sequence : _seen;
}
