namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>Seeded randomness for the process under test.</summary>
/// <param name="loss">Share of calls that fail. State writes fail a quarter as often.</param>
internal sealed class FaultInjector(int seed, double loss)
{
    private readonly Random _random = new(seed);

    public int Next() => _random.Next();

    public bool Roll(double share) => share > 0 && _random.NextDouble() < share;

    /// <summary>Returns the one-way latency of a call.</summary>
    public TimeSpan CallTime() => TimeSpan.FromMicroseconds(100 + _random.Next(400));

    /// <summary>Returns the one-way latency of a delayed call.</summary>
    public TimeSpan LateTime() => TimeSpan.FromMilliseconds(_random.Next(250, 3_000));

    public Fate OfCall() => Draw(loss);

    public Fate OfWrite() => Draw(loss / 4);

    private Fate Draw(double share) => Roll(share) ? (Fate)_random.Next(1, 5) : Fate.Usual;
}

/// <summary>The outcome of a call or a write.</summary>
internal enum Fate
{
    Usual,

    /// <summary>Executed, but later calls overtake it and its response.</summary>
    Late,

    /// <summary>Not executed; the caller gets an error immediately.</summary>
    Refused,

    /// <summary>Not executed; the caller times out.</summary>
    Lost,

    /// <summary>Executed, but the caller times out.</summary>
    Unanswered,
}
