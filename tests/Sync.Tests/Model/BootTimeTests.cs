using System.Globalization;
using OpSync.TestKit;

namespace OpSync.Sync.Tests.Model;

/// <summary>Checks that intervals use a clock that keeps running while the machine is suspended.</summary>
public sealed class BootTimeTests
{
    /// <summary>The system uptime includes suspended time and has 2 decimal places.</summary>
    [Fact]
    public void Timestamps_count_from_boot_including_suspended_time()
    {
        Skip.UnlessLinux();
        TimeProvider time = BootTime.Of(TimeProvider.System);
        TimeSpan before = time.GetElapsedTime(0);
        string uptimeText = File.ReadAllText("/proc/uptime").Split(' ')[0];
        TimeSpan uptime = TimeSpan.FromSeconds(double.Parse(uptimeText, CultureInfo.InvariantCulture));
        Assert.InRange(uptime, before - TimeSpan.FromMilliseconds(10), time.GetElapsedTime(0));
    }

    [Fact]
    public void Other_time_providers_are_returned_unchanged()
    {
        SteadyTimeProvider other = new(TimeProvider.System);
        Assert.Same(other, BootTime.Of(other));
    }
}
