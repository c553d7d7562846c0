namespace OpSync.Modules.Fleet.Driving;

/// <summary>Exponential moving average of a client's block execution time, over about 20 blocks.</summary>
internal struct ExecutionTimeAverage
{
    private const double Decay = 0.95;

    private double _seconds;
    private double _blocks;

    /// <summary>Average seconds per block, or null until there are enough samples.</summary>
    public readonly double? Seconds => _blocks > 5 ? _seconds / _blocks : null;

    /// <summary>Records the execution time of a batch of blocks.</summary>
    public void Add(int count, TimeSpan elapsed)
    {
        double decay = Math.Pow(Decay, count);
        double share = (1 - decay) / (1 - Decay) / count;   // later blocks of a batch weigh more
        _seconds = (_seconds * decay) + (elapsed.TotalSeconds * share);
        _blocks = (_blocks * decay) + (count * share);
    }
}
