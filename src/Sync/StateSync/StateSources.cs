using OpSync.Sync.Fetching;

namespace OpSync.Sync.StateSync;

/// <summary>The sources of a state: how much each gives in a given time, and how long it may take.</summary>
internal sealed class StateSources
{
    /// <summary>Items asked of a source of which nothing is known.</summary>
    private const int ItemsFirst = 16;

    /// <summary>Answers may take this many times as long as they usually do.</summary>
    private const int TimeoutFactor = 4;

    /// <summary>Bytes assumed for an item before any came.</summary>
    private const int ItemSizeFirst = 256;

    /// <summary>A source that gives less than this share of what it is asked for is of little use for this root,</summary>
    private const double UselessBelow = 0.05;

    /// <summary>and one within this distance of the best is as good.</summary>
    private const double YieldTolerance = 0.1;

    private readonly StateFetchOptions _options;
    private readonly int[] _itemsMax;
    private readonly double[] _yield;
    private readonly List<int> _best = [];
    private double _itemSize = ItemSizeFirst;

    public StateSources(StateFetchOptions options, PeerTable peers)
    {
        (_options, Peers) = (options, peers);
        _itemsMax = new int[peers.Words * 64];
        _yield = new double[peers.Words * 64];
        ResetYields();
    }

    /// <summary>All that are or were there.</summary>
    public PeerTable Peers { get; }

    /// <summary>Forgets what is known of some: their numbers mean somebody else now, or somebody forgiven.</summary>
    public void Reset(List<int> reassigned)
    {
        foreach (int number in reassigned) (_itemsMax[number], _yield[number]) = (0, 1);
    }

    /// <summary>Another root was given: whoever lacked the last one may have this one.</summary>
    public void ResetYields() => Array.Fill(_yield, 1);

    /// <summary>True if a source may be asked for an item that others lack. Sources that are fetching the same state themselves
    /// lack much the same, so that it goes to those that lack least before it goes the round.</summary>
    /// <param name="lacking">How many lack it.</param>
    public bool MayHave(int number, int lacking, List<int> tried) =>
        lacking < 2 || _best.Contains(number) || _best.TrueForAll(tried.Contains);

    /// <summary>True if it may be asked for what nobody was asked for yet.</summary>
    public bool AcceptsNewItems(int number)
    {
        if (Peers[number].Preference != PeerPreference.Last) return true;
        foreach (ref readonly PeerEntry peer in Peers.Known)
        {
            if (peer.IsPresent && !peer.IsUnsupported && peer.Preference != PeerPreference.Last) return false;
        }

        return true;
    }

    /// <summary>True if somebody is there that is none of these.</summary>
    public bool AnyExcept(List<int> numbers)
    {
        ReadOnlySpan<PeerEntry> known = Peers.Known;
        for (int i = 0; i < known.Length; i++)
        {
            if (known[i].IsPresent && !known[i].IsUnsupported && !numbers.Contains(i)) return true;
        }

        return false;
    }

    /// <summary>How many items to ask for: as many as it gives in the time that is meant. A source that is far away has as long
    /// again as the way takes, or it would never give much.</summary>
    public int BatchSize(int number)
    {
        int most = _itemsMax[number] > 0 ? _itemsMax[number] : Math.Min(ItemsFirst, _options.ItemsMax);
        TimeSpan latency = Peers.EstimateResponseTime(number, 0), all = Peers.EstimateResponseTime(number, Size(most)) - latency;
        TimeSpan budget = latency > StateFetchOptions.RequestTime / 2 ? latency : StateFetchOptions.RequestTime - latency;
        return all <= budget ? most : Math.Max(1, (int)(most * (budget / all)));
    }

    /// <summary>How long it has for so many items.</summary>
    public TimeSpan TimeLimit(int number, int items)
    {
        TimeSpan usual = Peers.EstimateResponseTime(number, Size(items));
        if (usual == TimeSpan.Zero) return StateFetchOptions.TimeLimitMax / 2;
        TimeSpan limit = TimeoutFactor * usual;
        return limit < _options.TimeLimitMin ? _options.TimeLimitMin
            : limit > StateFetchOptions.TimeLimitMax ? StateFetchOptions.TimeLimitMax
            : limit;
    }

    /// <summary>Bytes to expect of so many items.</summary>
    public int Size(int items) => (int)(items * _itemSize);

    /// <summary>Learns from an answer.</summary>
    /// <param name="items">Items that came, 1 or more.</param>
    /// <param name="bytes">Their bytes.</param>
    /// <param name="isFull">True if it was asked for as much as it may be: then it may be asked for twice that.</param>
    public void RecordSuccess(int number, int items, int bytes, bool isFull)
    {
        _itemSize += ((bytes / (double)items) - _itemSize) / 16;
        if (isFull) _itemsMax[number] = Math.Min(_options.ItemsMax, 2 * Math.Max(items, ItemsFirst / 2));
    }

    /// <summary>Learns how much of what it was asked for a source has.</summary>
    /// <returns>False if it is of little use.</returns>
    public bool RecordYield(int number, int given, int covered)
    {
        if (covered > 0) _yield[number] += (Math.Min(1.0, given / (double)covered) - _yield[number]) / 4;
        return _yield[number] >= UselessBelow;
    }

    /// <summary>Learns that a source gave nothing.</summary>
    /// <param name="items">Items it was asked for.</param>
    /// <param name="isLate">True if its answer did not come in time: then it is asked for less.</param>
    public void RecordFailure(int number, int items, bool isLate)
    {
        RecordYield(number, given: 0, covered: 1);
        if (isLate) _itemsMax[number] = Math.Max(1, items / 4);
    }

    /// <summary>Finds those that lack least. Whoever rests is left out: nothing should wait for it.</summary>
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
            if (peer.IsPresent && !peer.IsUnsupported && peer.CooldownUntil <= now && _yield[i] >= most - YieldTolerance) _best.Add(i);
        }
    }
}
