using OpSync.Sync.Fetching;

namespace OpSync.Modules.State.Tries;

/// <summary>Tracks the data sources of a state fetch, and computes the batch size and timeout for each.</summary>
internal sealed class StateSources
{
    /// <summary>Initial batch size for an unknown source.</summary>
    private const int ItemsFirst = 16;

    /// <summary>The timeout as a multiple of the typical response time.</summary>
    private const int TimeoutFactor = 4;

    /// <summary>Assumed item size in bytes until the first item arrives.</summary>
    private const int ItemSizeFirst = 256;

    /// <summary>A source that serves less than this fraction of the requested items is of little use for this root.</summary>
    private const double UselessBelow = 0.05;

    /// <summary>A source whose yield is within this distance of the best counts as equally good.</summary>
    private const double YieldTolerance = 0.1;

    private readonly StateFetchOptions _options;
    private readonly int[] _itemsMax;
    private readonly double[] _yield;
    private readonly List<int> _best = [];
    private double _itemSize = ItemSizeFirst;

    public StateSources(StateFetchOptions options, PeerTable peers)
    {
        _options = options;
        Peers = peers;
        _itemsMax = new int[peers.Words * 64];
        _yield = new double[peers.Words * 64];
        ResetYields();
    }

    /// <summary>All current and departed data sources.</summary>
    public PeerTable Peers { get; }

    /// <summary>Resets the statistics of indexes that were reassigned, or whose penalties were cleared.</summary>
    public void Reset(List<int> reassigned)
    {
        foreach (int number in reassigned)
        {
            _itemsMax[number] = 0;
            _yield[number] = 1;
        }
    }

    /// <summary>Resets the yields after a change of root: a source that lacked the previous root may have this one.</summary>
    public void ResetYields() => Array.Fill(_yield, 1);

    /// <summary>
    /// Returns true if an item that other sources lack may be requested from this source. Sources that are still syncing the same
    /// state lack mostly the same items, so those with the best yield are tried first.
    /// </summary>
    /// <param name="lacking">Number of sources that lack the item.</param>
    public bool MayHave(int number, int lacking, List<int> tried) =>
        lacking < 2 || _best.Contains(number) || _best.TrueForAll(tried.Contains);

    /// <summary>Returns true if the source may receive first requests, not only retries.</summary>
    public bool AcceptsNewItems(int number)
    {
        if (Peers[number].Preference != PeerPreference.Last) return true;
        foreach (ref readonly PeerEntry peer in Peers.Known)
        {
            if (peer.IsPresent && !peer.IsUnsupported && peer.Preference != PeerPreference.Last) return false;
        }

        return true;
    }

    /// <summary>Returns true if a usable source exists other than the given ones.</summary>
    public bool AnyExcept(List<int> numbers)
    {
        ReadOnlySpan<PeerEntry> known = Peers.Known;
        for (int i = 0; i < known.Length; i++)
        {
            if (known[i].IsPresent && !known[i].IsUnsupported && !numbers.Contains(i)) return true;
        }

        return false;
    }

    /// <summary>
    /// Returns the number of items that the source can serve in the target time. A high-latency source gets a transfer time equal
    /// to its latency; otherwise its batches would stay very small.
    /// </summary>
    public int BatchSize(int number)
    {
        int most = _itemsMax[number] > 0 ? _itemsMax[number] : Math.Min(ItemsFirst, _options.ItemsMax);
        TimeSpan latency = Peers.EstimateResponseTime(number, 0);
        TimeSpan all = Peers.EstimateResponseTime(number, Size(most)) - latency;
        TimeSpan budget = latency > StateFetchOptions.RequestTime / 2 ? latency : StateFetchOptions.RequestTime - latency;
        return all <= budget ? most : Math.Max(1, (int)(most * (budget / all)));
    }

    /// <summary>Returns the timeout for a request with the given number of items.</summary>
    public TimeSpan TimeLimit(int number, int items)
    {
        TimeSpan usual = Peers.EstimateResponseTime(number, Size(items));
        if (usual == TimeSpan.Zero) return StateFetchOptions.TimeLimitMax / 2;
        TimeSpan limit = TimeoutFactor * usual;
        if (limit < _options.TimeLimitMin) return _options.TimeLimitMin;
        return limit > StateFetchOptions.TimeLimitMax ? StateFetchOptions.TimeLimitMax : limit;
    }

    /// <summary>Returns the expected size in bytes of the given number of items.</summary>
    public int Size(int items) => (int)(items * _itemSize);

    /// <summary>Records a successful response.</summary>
    /// <param name="items">Number of items received, at least 1.</param>
    /// <param name="bytes">Their total size.</param>
    /// <param name="isFull">True if the request had the maximum batch size, which is then doubled.</param>
    public void RecordSuccess(int number, int items, int bytes, bool isFull)
    {
        _itemSize += ((bytes / (double)items) - _itemSize) / 16;
        if (isFull) _itemsMax[number] = Math.Min(_options.ItemsMax, 2 * Math.Max(items, ItemsFirst / 2));
    }

    /// <summary>Updates the source's yield: the fraction of the requested items that it has.</summary>
    /// <returns>False if the source is of little use.</returns>
    public bool RecordYield(int number, int given, int covered)
    {
        if (covered > 0) _yield[number] += (Math.Min(1.0, given / (double)covered) - _yield[number]) / 4;
        return _yield[number] >= UselessBelow;
    }

    /// <summary>Records that a source returned nothing.</summary>
    /// <param name="items">Number of items requested.</param>
    /// <param name="isLate">True if the request timed out, which reduces the batch size.</param>
    public void RecordFailure(int number, int items, bool isLate)
    {
        RecordYield(number, given: 0, covered: 1);
        if (isLate) _itemsMax[number] = Math.Max(1, items / 4);
    }

    /// <summary>Finds the sources with the best yield. Sources in cooldown are skipped so that no item waits for them.</summary>
    public void RankByYield(TimeSpan now)
    {
        double most = 0;
        _best.Clear();
        ReadOnlySpan<PeerEntry> known = Peers.Known;
        for (int i = 0; i < known.Length; i++)
        {
            if (known[i].IsPresent && !known[i].IsUnsupported && known[i].CooldownUntil <= now) most = Math.Max(most, _yield[i]);
        }

        for (int i = 0; i < known.Length; i++)
        {
            ref readonly PeerEntry peer = ref known[i];
            if (peer.IsPresent && !peer.IsUnsupported && peer.CooldownUntil <= now && _yield[i] >= most - YieldTolerance)
                _best.Add(i);
        }
    }
}
