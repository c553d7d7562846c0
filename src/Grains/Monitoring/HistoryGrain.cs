using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;

namespace OpSync.Grains.Monitoring;

/// <summary>Remembers a week of a chain and its nodes, a few kilobytes for each of them.</summary>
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

    /// <summary>Goes on to the present step, and writes down those that are over. The next write makes up for one that
    /// fails.</summary>
    private async Task MoveAsync()
    {
        if (!Document.MoveTo(time.GetUtcNow())) return;
        (_sum, _count) = (0, 0);
        await TryAsync(WriteAsync());
    }
}
