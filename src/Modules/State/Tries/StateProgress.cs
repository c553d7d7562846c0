using OpSync.Sync.Fetching;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// Tracks the rate of a state fetch, its remaining time, and whether it converges while the root keeps changing.
/// </summary>
/// <remarks>
/// Each newer root invalidates part of the progress: everything that the chain changed, and the paths to it. Convergence is
/// therefore measured by the fraction that is complete when a root is replaced. If that does not grow from root to root, the
/// chain is faster than the fetch.
/// </remarks>
internal sealed class StateProgress
{
    /// <summary>Minimum number of roots for a convergence estimate, and maximum number of roots tracked.</summary>
    private const int RootsMin = 4;
    private const int RootsMax = 8;

    /// <summary>A fetch that would need more roots than this even in the best case is considered not to converge.</summary>
    private const int RootsLeftMax = 100;

    /// <summary>The share is counted in units of this size.</summary>
    private const double ShareUnit = 1e-12;

    /// <summary>A spread of more than this makes an estimate useless.</summary>
    private const double SpreadMax = 4;

    private readonly List<double> _finalShares = [];
    private RateMeter _rate;
    private RateMeter _share;
    private double _shareDone;

    /// <summary>Nodes and codes made durable.</summary>
    public long Stored { get; private set; }

    public long StoredBytes { get; private set; }

    /// <summary>Bytes received, including unneeded data.</summary>
    public long FetchedBytes { get; set; }

    /// <summary>Whether the fetch is catching up with the chain; null if not yet known.</summary>
    public bool? Converges
    {
        get
        {
            if (_finalShares.Count < RootsMin) return null;
            (double growth, double spread) = Growth();
            if (growth > spread) return true;
            double remaining = 1 - _finalShares[^1];
            double bestCaseGain = (growth + spread) * RootsLeftMax;
            return bestCaseGain < remaining ? false : null;
        }
    }

    /// <summary>Records items that have become durable.</summary>
    public void OnStored(long items, long bytes, TimeSpan now)
    {
        Stored += items;
        StoredBytes += bytes;
        _rate.Add(now, items, bytes);
    }

    /// <summary>Records the fraction of the state that is complete.</summary>
    public void OnShare(double done, TimeSpan now)
    {
        if (done > _shareDone) _share.Add(now, (long)((done - _shareDone) / ShareUnit), 0);
        _shareDone = done;
    }

    /// <summary>Records a change of root. A root that no data source had is not used as a sample.</summary>
    public void OnRootMoved()
    {
        if (_shareDone > 0) _finalShares.Add(_shareDone);
        if (_finalShares.Count > RootsMax) _finalShares.RemoveAt(0);
        _shareDone = 0;
        _share = default;
    }

    /// <summary>Nodes and codes per second, and their bytes.</summary>
    public (double Items, double Bytes) Rate(TimeSpan now)
    {
        RateMeter rate = _rate;
        rate.Advance(now);
        return (rate.Blocks, rate.Bytes);
    }

    /// <summary>Estimates the time until the state is complete.</summary>
    /// <param name="stall">The reason for the current stall, if any.</param>
    public TimeLeft EstimateTimeLeft(string stall, TimeSpan now)
    {
        if (Converges == false)
            return new TimeLeft(null, null, "The sync does not converge: the state changes faster than it is downloaded.");
        RateMeter rate = _share;
        rate.Advance(now);
        if (!rate.IsKnown) return new TimeLeft(null, null, "Too early to estimate.");
        double left = (1 - _shareDone) / ShareUnit;
        double slow = rate.Blocks - rate.BlocksSpread;
        double fast = rate.Blocks + rate.BlocksSpread;
        if (slow > rate.Blocks / SpreadMax && left / slow < TimeSpan.MaxValue.TotalSeconds / 2)
            return new TimeLeft(TimeSpan.FromSeconds(left / fast), TimeSpan.FromSeconds(left / slow), "");
        return new TimeLeft(null, null, stall.Length > 0 ? stall : "The rate varies too much to estimate.");
    }

    /// <summary>
    /// Returns the growth of the completed fraction per root (the slope of a linear regression) and twice its standard error.
    /// </summary>
    private (double Growth, double Spread) Growth()
    {
        int count = _finalShares.Count;
        double middle = (count - 1) / 2.0;
        double mean = _finalShares.Average();
        double squares = 0;
        double products = 0;
        double residuals = 0;
        for (int i = 0; i < count; i++)
        {
            squares += (i - middle) * (i - middle);
            products += (i - middle) * (_finalShares[i] - mean);
        }

        double growth = products / squares;
        for (int i = 0; i < count; i++) residuals += Math.Pow(_finalShares[i] - mean - (growth * (i - middle)), 2);
        return (growth, 2 * Math.Sqrt(residuals / (count - 2) / squares));
    }
}
