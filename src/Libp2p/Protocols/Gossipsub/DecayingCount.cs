namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>An exponentially decaying counter that falls to 1% after <c>decay</c> (gossipsub 1.1, "Parameter Decay").</summary>
internal struct DecayingCount
{
    /// <summary>Smaller values are treated as zero.</summary>
    private const double Least = 0.01;

    private double _value;
    private TimeSpan _at;

    public readonly double At(TimeSpan now, TimeSpan decay)
    {
        if (_value == 0)
            return 0;
        double value = _value * Math.Pow(0.01, (now - _at) / decay);
        return value < Least ? 0 : value;
    }

    public void Add(double amount, TimeSpan now, TimeSpan decay)
    {
        _value = At(now, decay) + amount;
        _at = now;
    }
}
