using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.SimulationKit;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>
/// Random simulations with 1 to 4 events each. <c>OPSYNC_SEED</c> runs a single seed and traces it step by step.
/// </summary>
public sealed class ForkChoiceSimulationTests
{
    private static readonly string[] Ordinary =
    [
        "failover", "replace", "l1", "silent", "reset", "anchor", "jumps", "older", "deaf", "restart", "crash", "away", "flaky",
        "others", "repeat", "late", "loss", "invalid", "hidden",
    ];

    /// <summary>Events in which sources or sequencers are wrong, not just slow or unavailable.</summary>
    private static readonly string[] Broken = ["ghost", "mixed", "lost", "plain", "justSynced"];

    [Long]
    [Fact]
    public void Fork_choice_invariants_hold_whatever_the_seed()
    {
        bool isTracing = Environment.GetEnvironmentVariable(SeedRun.SeedVariable) is not null;
        string faults = SeedRun.Play(usual: 150, seed => Play(seed, isTracing));
        Assert.True(faults.Length == 0, faults);
    }

    /// <summary>Reorgs and replacements that coincide with a restart of the source, of OpSync, or with a store outage.</summary>
    [Theory]
    [InlineData(226)]
    [InlineData(662)]
    [InlineData(1_003)]
    [InlineData(1_255)]
    [InlineData(2_433)]
    [InlineData(3_735)]
    [InlineData(7_918)]
    [InlineData(12_515)]
    [InlineData(16_824_168)]
    public void Fork_choice_invariants_hold_in_rare_event_orders(int seed) =>
        Assert.Null(Play(seed, isTracing: false));

    private static string? Play(int seed, bool isTracing)
    {
        Random random = new(seed);
        string[] kinds = Environment.GetEnvironmentVariable("OPSYNC_BROKEN") == "1" ? [.. Ordinary, .. Broken] : Ordinary;
        ChoiceWorld world = new() { IsTracing = isTracing };
        world.Run(130);
        (world.Dead, world.Swings) = (0, 0);
        WorldEvents events = new(world, random);
        int count = random.Next(1, 5), until = 0;
        List<string> happened = [];
        for (int i = 0; i < count; i++)
        {
            string kind = kinds[random.Next(kinds.Length)];
            happened.Add($"{world.Now} {kind}");
            if (isTracing) world.Trace.Add($"{world.Now,4} == {kind}");
            until = Math.Max(until, world.Now + events.Begin(kind));
            world.Run(random.Next(1, 31));
        }

        world.Run(Math.Max(0, until - world.Now) + 150);
        while (world.IsReplacing || world.Later.Count > 0) world.Run(5);
        world.Run(110);
        string faults = world.Faults();
        if (world.Dead > 0) faults += $" dead blocks for {world.Dead} s";
        if (world.Swings > (2 * count) + 1 + events.Taken) faults += $" nodes lost blocks {world.Swings} times";
        return faults.Length == 0 && !isTracing ? null
            : $"seed {seed} ({string.Join(", ", happened)}): {faults}{(isTracing ? "\n" + string.Join('\n', world.Trace) : "")}";
    }
}

/// <summary>The events that can occur in a <see cref="ChoiceWorld"/>.</summary>
internal sealed class WorldEvents
{
    private readonly ChoiceWorld _world;
    private readonly Random _random;
    private int _holdUntil, _lossUntil;

    public WorldEvents(ChoiceWorld world, Random random)
    {
        (_world, _random) = (world, random);
        world.Gossip = block =>
        {
            if (world.Now < _lossUntil && random.NextDouble() < 0.4) return;
            if (world.Now < _holdUntil) world.Later.Add((world.Now + random.Next(1, 51), () => world.ReceiveGossip(block)));
            else world.ReceiveGossip(block);
        };
    }

    /// <summary>Number of times another process made blocks non-canonical.</summary>
    public int Taken { get; private set; }

    /// <summary>Starts an event.</summary>
    /// <returns>Its duration in seconds.</returns>
    public int Begin(string kind)
    {
        int time = _random.Next(4, 41), now = _world.Now;
        switch (kind)
        {
            case "failover":
                _world.FailOver((ulong)_random.Next(1, 7));
                return 0;
            case "replace" when !_world.IsReplacing:
                _world.Replace(Pick(0, 2, 4, 10), Pick(0, 0, 30));
                return 0;
            case "ghost" when !_world.IsReplacing:
                _world.Replace(_random.Next(15, 61));
                return 0;
            case "l1" when !_world.IsReplacing:
                _world.LoseL1((ulong)_random.Next(0, 7));
                return 0;
            case "silent" or "reset" or "anchor" or "jumps" or "plain" or "justSynced":
                SourceNode node = _world.Sources[_random.Next(_world.Sources.Count)];
                node.Mode = Enum.Parse<SourceMode>(kind, ignoreCase: true);
                return During(time, () => node.Mode = SourceMode.Well);
            case "older":
                SourceNode late = new(lag: _random.Next(2, 17));
                _world.Sources.Add(late);
                return During(time + 20, () => _world.Sources.Remove(late));
            case "mixed":
                SourceNode lost = new(SourceMode.Lost);
                _world.Sources.Add(lost);
                return During(time + 20, () => _world.Sources.Remove(lost));
            case "lost":
                _world.Sources[0].Mode = SourceMode.Lost;
                return During(time + 20, () => _world.Sources[0].Mode = SourceMode.Well);
            case "deaf":
                _world.IsGossiping = false;
                return During(_random.Next(3, 71), () => _world.IsGossiping = true);
            case "restart":
                _world.DownUntil = now + Pick(1, 5, 30);
                _world.Begin();
                return _world.DownUntil - now;
            case "crash":
                _world.Store.CallsLeft = _random.Next(0, 20);
                return 0;
            case "away":
                _world.AwayUntil = Math.Max(_world.AwayUntil, now + time);
                return time;
            case "flaky":
                _world.Store.Meddle = () =>
                {
                    if (_random.NextDouble() < 0.1) throw new IOException("a call failed");
                };
                return During(time, () => _world.Store.Meddle = static () => { });
            case "others":
                _world.Store.Meddle = Meddle;
                return During(time, () => _world.Store.Meddle = static () => { });
            case "repeat":
                L2BlockRef old = _world.Tree.Ancestor(_world.Tip, _world.Tip.Id.Number - (ulong)_random.Next(1, 40));
                _world.ReceiveGossip(old);
                return 0;
            case "late":
                _holdUntil = now + (2 * _random.Next(1, 4));
                return 0;
            case "loss":
                _lossUntil = now + time;
                return time;
            case "invalid":
                BlockId block = _world.Tree.Ancestor(_world.Tip, _world.Tip.Id.Number - (ulong)_random.Next(2)).Id;
                _world.CallInvalid(block, "reth", "a");
                _world.CallInvalid(block, Pick(0, 1) == 0 ? "reth" : "geth", "b");
                return 0;
            case "hidden":
                for (ulong n = _world.Tip.Id.Number; n + 10 > _world.Tip.Id.Number; n--)
                {
                    if (_random.Next(2) == 0) _world.Lost.Add(_world.Tree.Ancestor(_world.Tip, n).Id.Hash);
                }

                return During(time, _world.Lost.Clear);
            default:
                return 0;
        }
    }

    /// <summary>
    /// Simulates another process writing to the same store between two calls: it makes blocks non-canonical, restores them, or
    /// fetches a branch.
    /// </summary>
    private void Meddle()
    {
        if (_random.NextDouble() > 0.05) return;
        ulong number = _world.Tip.Id.Number - (ulong)_random.Next(0, 12);
        switch (_random.Next(3))
        {
            case 0:
                _world.Rows.Lower(new BlockRange(number, ulong.MaxValue), TrustRank.None);
                Taken++;
                break;
            case 1:
                BlockId block = _world.Tree.Ancestor(_world.Tip, number).Id;
                if (_world.Rows.Has(block.Hash)) _world.Rows.Repoint([block], TrustRank.Signed);
                break;
            default:
                for (L2BlockRef at = _world.Tip; at.Id.Number > number; at = _world.Tree.Find(at.ParentHash)!.Value)
                    _world.Rows.Append(at.Id, at.ParentHash, TrustRank.Signed);
                break;
        }
    }

    private int During(int seconds, Action end)
    {
        _world.Later.Add((_world.Now + seconds, end));
        return seconds;
    }

    private int Pick(params int[] of) => of[_random.Next(of.Length)];
}
