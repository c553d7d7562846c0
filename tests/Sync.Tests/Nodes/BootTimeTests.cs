using System.Globalization;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>Pauses are measured by a clock that goes on while the machine sleeps.</summary>
public sealed class BootTimeTests
{
    /// <summary>The system's own count has the sleeps in it, and two digits after the point.</summary>
    [Fact]
    public void Timestamps_count_from_the_start_of_the_machine_with_its_sleeps()
    {
        Skip.UnlessLinux();
        TimeProvider time = BootTime.Of(TimeProvider.System);
        TimeSpan before = time.GetElapsedTime(0);
        string told = File.ReadAllText("/proc/uptime").Split(' ')[0];
        TimeSpan uptime = TimeSpan.FromSeconds(double.Parse(told, CultureInfo.InvariantCulture));
        Assert.InRange(uptime, before - TimeSpan.FromMilliseconds(10), time.GetElapsedTime(0));
    }

    [Fact]
    public void Other_clocks_stay_as_they_are()
    {
        SteadyTimeProvider other = new(TimeProvider.System);
        Assert.Same(other, BootTime.Of(other));
    }
}
