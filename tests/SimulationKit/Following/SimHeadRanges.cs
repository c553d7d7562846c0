using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.SimulationKit.Following;

/// <summary>The ranges of a simulated service. They survive restarts and fetch available blocks from the top down.</summary>
/// <param name="fetch">Returns a block if any peer serves it.</param>
/// <param name="call">Runs before each call, and throws during an outage.</param>
internal sealed class SimHeadRanges(StoredChain rows, Func<Hash32, L2BlockRef?> fetch, Action call) : IBackfillRanges
{
    private readonly Dictionary<string, Open> _open = [];
    private int _posted;

    /// <summary>Maximum number of blocks that a range fetches per <see cref="Advance"/>.</summary>
    public int PageLength { get; set; } = 40;

    /// <summary>Number of calls of <see cref="Advance"/> before a new range receives its first block.</summary>
    public int Latency { get; set; }

    public long Fetched { get; private set; }

    public ValueTask<(string Id, Gap Gap)?> PostAsync(Gap gap)
    {
        call();
        if (_open.FirstOrDefault(r => r.Value.Gap == gap).Key is { } same) return new((same, gap));
        foreach (string former in _open.Keys.Where(r => _open[r].Gap.HasSamePurpose(gap)).ToArray()) _open.Remove(former);
        string id = (++_posted).ToString(CultureInfo.InvariantCulture);
        _open[id] = new Open(gap);
        return new((id, gap));
    }

    public ValueTask<BackfillProgress> FindAsync(string rangeId)
    {
        call();
        return new(_open.TryGetValue(rangeId, out Open? range)
            ? new BackfillProgress(false, range.Gap.Range.Last - range.At.Number, range.IsStuck)
            : new BackfillProgress(true, 0, false));
    }

    public ValueTask EndAsync(string rangeId)
    {
        call();
        _open.Remove(rangeId);
        return default;
    }

    /// <summary>Fetches up to one page of blocks for each range.</summary>
    /// <returns>True if a range was completed.</returns>
    public bool Advance()
    {
        int before = _open.Count;
        if (before == 0) return false;
        foreach ((string id, Open range) in _open.ToArray())
        {
            if (range.Age++ < Latency) continue;
            for (int i = 0; i < PageLength; i++)
            {
                L2BlockRef? found = fetch(range.At.Hash);
                range.IsStuck = found is null;
                if (found is not { } block) break;
                rows.Append(block.Id, block.ParentHash, range.Gap.IsClaim ? TrustRank.Caller : TrustRank.Signed);
                Fetched++;
                if (block.Id.Number == range.Gap.Range.First)
                {
                    _open.Remove(id);
                    break;
                }

                range.At = new BlockId(block.Id.Number - 1, block.ParentHash);
            }
        }

        return _open.Count < before;
    }

    private sealed class Open(Gap gap)
    {
        public Gap Gap => gap;

        public BlockId At { get; set; } = gap.Top;

        public bool IsStuck { get; set; }

        public int Age { get; set; }
    }
}
