using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;
using OpSync.Sync.Chains;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

/// <summary>Tests chain-following timers that use wall-clock time while the clock is adjusted.</summary>
public sealed class ClockTests
{
    /// <summary>Number of steps per interval.</summary>
    private const int Steps = 20;

    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>
    /// Each interval's length and a function that starts it and returns a predicate for whether it has elapsed.
    /// </summary>
    private static readonly Dictionary<string, (TimeSpan Length, Func<Func<DateTimeOffset, bool>> Begin)> s_pauses = new()
    {
        ["until the former signer counts no more"] = (SignerRotation.Grace, ChangeSigner),
        ["until a silent chain counts as caught up"] = (TimeSpan.FromSeconds(30), FallSilent),
    };

    public static TheoryData<string> Pauses => [.. s_pauses.Keys];

    [Theory]
    [MemberData(nameof(Pauses))]
    public void Signer_grace_period_and_catch_up_timer_restart_at_most_once_after_a_clock_jump(string pause)
    {
        (TimeSpan length, Func<Func<DateTimeOffset, bool>> begin) = s_pauses[pause];
        foreach (TimeSpan set in (TimeSpan[])[default, TimeSpan.FromHours(-1), TimeSpan.FromHours(1), TimeSpan.FromDays(-60)])
        {
            Func<DateTimeOffset, bool> isOver = begin();
            Assert.False(isOver(Start), "It has not begun.");
            int step = 1;
            while (!isOver(Start + (step * length / Steps) + (step > Steps / 2 ? set : default)) && step < 10 * Steps) step++;
            Assert.InRange(step, Steps / 2, (set == default ? 1 : 1.5) * Steps + 2);
        }
    }

    private static Func<DateTimeOffset, bool> ChangeSigner()
    {
        Span<byte> other = stackalloc byte[Address.Size];
        other.Fill(1);
        SignerRotation rotation = new(default(Address), null, default);
        rotation.Set(new Address(other), Start);
        return now => rotation.At(now).Previous is null;
    }

    private static Func<DateTimeOffset, bool> FallSilent()
    {
        CatchUpDetector tracker = new(TimeSpan.FromSeconds(30));
        tracker.OnBlock(Start, 1, Start);
        return tracker.IsCaughtUp;
    }
}
