using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.SimulationKit.Fleet;

/// <summary>A black-box model of a fleet client: whether it is running, and how far behind it is.</summary>
/// <remarks>Its speeds and failure rates are unverified assumptions.</remarks>
internal sealed class SimClient
{
    private const double BlocksPerSecond = 0.5;

    private readonly double _pace;          // blocks per second while catching up
    private readonly TimeSpan _lives;       // mean time between failures
    private readonly int _phase;
    private double _behind;
    private DateTimeOffset _observedAt;
    private DateTimeOffset _upAt;
    private DateTimeOffset? _hungAt;

    public SimClient(string name, Random random, TimeSpan lives)
    {
        (Name, _phase) = (name, random.Next(5));
        _pace = random.Next(10) == 0 ? 1 + random.NextDouble() : random.Next(5, 200);
        _lives = lives;
        Observed = new FleetNode(name, 10);
    }

    public string Name { get; }

    /// <summary>The status that OpSync last observed.</summary>
    public FleetNode Observed { get; private set; }

    /// <summary>When the client was last at the tip.</summary>
    public DateTimeOffset TipAt { get; private set; }

    public DateTimeOffset ScriptEnd { get; private set; }

    /// <summary>Number of restart scripts that succeeded.</summary>
    public int Upgrades { get; private set; }

    /// <summary>Number of consecutive liveness probe failures.</summary>
    public int Failures { get; set; }

    /// <summary>True if the client needs manual repair.</summary>
    public bool IsBroken { get; private set; }

    public bool IsHung => _hungAt is not null;

    /// <summary>True if it is not at the tip.</summary>
    public bool IsAway(DateTimeOffset now) => now - TipAt > TimeSpan.FromSeconds(10);

    /// <summary>Returns whether a probe is due. Probes run every 10 s, starting a minute after each start.</summary>
    public bool MustProbe(DateTimeOffset now) =>
        !IsBroken && now - _upAt >= TimeSpan.FromMinutes(1) && now.ToUnixTimeSeconds() / 2 % 5 == _phase;

    /// <summary>Advances time.</summary>
    public void Pass(TimeSpan time, DateTimeOffset now, Random random)
    {
        bool isUp = !IsBroken && now >= _upAt;
        double done = isUp && !IsHung ? _pace : 0;
        _behind = Math.Max(0, _behind + ((BlocksPerSecond - done) * time.TotalSeconds));
        if (isUp && !IsHung && _behind == 0) TipAt = now;
        if (isUp && random.NextDouble() < time / _lives)
        {
            int fate = random.Next(4);
            if (fate == 0) IsBroken = true;
            else if (fate == 1) _hungAt ??= now;
            else _upAt = now + TimeSpan.FromSeconds(random.Next(5, 1_200));
        }

        if (random.Next(3) > 0 && now - _observedAt < TimeSpan.FromSeconds(4)) return;
        _observedAt = now;
        ulong tip = (ulong)(now.ToUnixTimeSeconds() * BlocksPerSecond);
        ulong behind = (ulong)Math.Ceiling(_behind);
        Observed = new FleetNode(Name, 10)
        {
            IsAtTip = TipAt == now,
            IsStuck = isUp && now - _hungAt > TimeSpan.FromMinutes(5),
            Behind = behind,
            Head = new BlockId(tip - behind, default),
        };
    }

    public void BeginScript(DateTimeOffset now, Random random)
    {
        ScriptEnd = now + TimeSpan.FromSeconds(random.Next(0, 120));
        if (random.Next(5) > 0) _upAt = ScriptEnd + TimeSpan.FromDays(1);   // otherwise the script only triggers the restart
    }

    /// <summary>Ends the restart script, normally or because the command was killed.</summary>
    /// <returns>The exit code.</returns>
    public int EndScript(DateTimeOffset now, Random random)
    {
        Restart(now, random);
        if (now < ScriptEnd || random.Next(100) == 0) return 1;
        if (random.Next(100) == 0) IsBroken = true;
        Upgrades++;
        return 0;
    }

    public void Restart(DateTimeOffset now, Random random) =>
        (_upAt, _hungAt, Failures) = (now + TimeSpan.FromSeconds(random.Next(2, 90)), null, 0);

    public void Repair(DateTimeOffset now, Random random)
    {
        IsBroken = false;
        Restart(now, random);
    }
}
