using System.Runtime.InteropServices;

namespace OpSync.Model;

/// <summary>
/// A system clock whose timestamps keep advancing while the machine is suspended. On Linux, those of
/// <see cref="TimeProvider.System"/> do not.
/// </summary>
public sealed class BootTime : TimeProvider
{
    private const int SinceBoot = 7;   // CLOCK_BOOTTIME
    private const long Second = 1_000_000_000;

    private BootTime()
    {
    }

    /// <inheritdoc/>
    public override long TimestampFrequency => Second;

    /// <summary>
    /// Returns this clock in place of the system clock if the platform supports it. Any other clock is returned unchanged.
    /// </summary>
    public static TimeProvider Of(TimeProvider time) =>
        time == System && OperatingSystem.IsLinux() && GetTime(SinceBoot, out _) == 0 ? new BootTime() : time;

    /// <inheritdoc/>
    public override long GetTimestamp()
    {
        _ = GetTime(SinceBoot, out TimeSpec now);   // cannot fail: the call succeeded before this instance was created
        return (now.Seconds * Second) + now.Nanoseconds;
    }

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetTime(int clock, out TimeSpec time);

    /// <summary>struct timespec of 64-bit systems.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}
