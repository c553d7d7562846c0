using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains;
using OpSync.Grains.Documents;

namespace OpSync.Modules.Health.History;

/// <summary>Stores a week of metrics for a chain and its nodes, a few kilobytes each.</summary>
[GrainType("history")]
internal sealed class HistoryGrain(
    [PersistentState("history", GrainStorageNames.OpSync)] IPersistentState<StateBlob> state, TimeProvider time)
    : GrainWithDocument<HistoryDocument>(state, new FencingEpoch(time)), IHistoryGrain
{
    private const int HoursMax = 7 * 24;

    private double _sum;
    private int _count;

    public async Task Record(HistorySample sample)
    {
        await MoveAsync();
        Document.Record((_sum += sample.BlocksPerSecond) / ++_count, sample);
    }

    public async Task<HistoryReport> Get(int hours)
    {
        await MoveAsync();
        return Document.Report(ChainGrainKey.Parse(this), Math.Clamp(hours, 1, HoursMax));
    }

    /// <summary>
    /// Advances to the current step and persists the completed ones. A failed write is covered by the next one.
    /// </summary>
    private async Task MoveAsync()
    {
        if (!Document.MoveTo(time.GetUtcNow())) return;
        _sum = 0;
        _count = 0;
        await TryAsync(WriteAsync());
    }
}
