using OpSync.Contracts.Heads;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Streaming;

/// <summary>Hears of reorganisations that touch what a stream has sent.</summary>
/// <remarks>
/// <code>
/// sent:     7  8  9
/// stored:   7  8' 9' 10'     the next block does not link to what was sent
/// or        7  8'            there is no next one, and the stream goes back all the same
/// </code>
/// </remarks>
internal sealed class ReorgWatcher(IGrainFactory grains, HeadsReportCache heads, ulong chainId)
{
    private static readonly TimeSpan WaitStep = TimeSpan.FromSeconds(10);

    /// <summary>The store has replaced blocks, and a moment later the chain says so.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(3);

    private long _seen;

    /// <summary>Reorganisations from before a stream are none of its own.</summary>
    public async Task BeginAsync()
    {
        if (await heads.FindAsync(chainId) is { } report) MarkSeen(report);
    }

    /// <summary>All reorganisations since the last one that was found, as one; null if none touches what was sent.</summary>
    /// <param name="last">Height of the last block sent.</param>
    public async Task<Reorg?> FindAsync(ulong last, CancellationToken cancellationToken)
    {
        IHeadGrain grain = grains.GetHeads(chainId);
        HeadsReport report = await grain.GetReport().WaitAsync(cancellationToken);
        for (bool isLate = false; ;)
        {
            if (Take(report, last) is { } found) return found;

            // Where nobody keeps the chain whole, nobody may ever say which block is right.
            bool isKept = report.From <= last && !(report.Stored?.Number > last);
            if (isLate && !isKept) return null;
            isLate = !isKept;
            report = await grain.Wait(report.Sequence, isKept ? WaitStep : ReportTimeout).WaitAsync(cancellationToken);
        }
    }

    /// <summary>Waits until the next block is there, or the chain has left blocks that were sent.</summary>
    /// <param name="next">Ends when the next block is there, or after a while.</param>
    /// <param name="last">Height of the last block sent.</param>
    public async Task<Reorg?> WaitAsync(Task next, ulong last, CancellationToken cancellationToken)
    {
        IHeadGrain grain = grains.GetHeads(chainId);
        HeadsReport report = await grain.GetReport().WaitAsync(cancellationToken);
        while (true)
        {
            if (Take(report, last) is { } found) return found;
            Task<HeadsReport> update = grain.Wait(report.Sequence, WaitStep);
            if (await Task.WhenAny(next, update).WaitAsync(cancellationToken) == next)
            {
                await next;
                return null;
            }

            report = await update;
        }
    }

    /// <summary>All that is new in a report and touches what was sent, as one.</summary>
    private Reorg? Take(HeadsReport report, ulong last)
    {
        Reorg[] found = [.. report.Reorganisations.Where(r => r.Sequence > _seen && r.First <= last)];
        if (found is not [var earliest, ..]) return null;
        MarkSeen(report);
        return found[^1] with { First = found.Min(static r => r.First), Left = earliest.Left };
    }

    private void MarkSeen(HeadsReport report) => _seen = report.Reorganisations is [.., var latest] ? latest.Sequence : _seen;
}
