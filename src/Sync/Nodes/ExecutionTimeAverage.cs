namespace OpSync.Sync.Nodes;

/// <summary>How long a client takes to execute a block, over some twenty of them.</summary>
public struct ExecutionTimeAverage
{
    private const double Decay = 0.95;

    private double _seconds, _blocks;

    /// <summary>Null until there are enough to tell.</summary>
    public readonly double? Seconds => _blocks > 5 ? _seconds / _blocks : null;

    /// <summary>It executed some blocks.</summary>
    public void Add(int count, TimeSpan elapsed)
    {
        double decay = Math.Pow(Decay, count), share = (1 - decay) / (1 - Decay) / count;   // later blocks of a page count more
        (_seconds, _blocks) = ((_seconds * decay) + (elapsed.TotalSeconds * share), (_blocks * decay) + (count * share));
    }
}
