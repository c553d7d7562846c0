namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>What chance does within the process under test. One seed decides all of it.</summary>
/// <param name="loss">Share of calls that go wrong. Writes of state fail a quarter as often.</param>
public sealed class FaultInjector(int seed, double loss)
{
    private readonly Random _random = new(seed);

    public int Next() => _random.Next();

    public bool Roll(double share) => share > 0 && _random.NextDouble() < share;

    /// <summary>One way of a call.</summary>
    public TimeSpan CallTime() => TimeSpan.FromMicroseconds(100 + _random.Next(400));

    /// <summary>The same for one that is late.</summary>
    public TimeSpan LateTime() => TimeSpan.FromMilliseconds(_random.Next(250, 3_000));

    public Fate OfCall() => Draw(loss);

    public Fate OfWrite() => Draw(loss / 4);

    private Fate Draw(double share) => Roll(share) ? (Fate)_random.Next(1, 5) : Fate.Usual;
}

/// <summary>What becomes of a call or a write.</summary>
public enum Fate
{
    Usual,

    /// <summary>It is done, and later ones overtake it and its answer.</summary>
    Late,

    /// <summary>It is not done, and the caller hears so at once.</summary>
    Refused,

    /// <summary>It is not done, and the caller waits in vain.</summary>
    Lost,

    /// <summary>It is done, and the caller waits in vain.</summary>
    Unanswered,
}
