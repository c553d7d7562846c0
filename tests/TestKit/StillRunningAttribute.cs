using System.Collections.Concurrent;
using System.Reflection;
using Xunit.v3;

namespace OpSync.TestKit;

/// <summary>
/// Writes periodic progress output for long-running tests and cancels tests that hang. Compiled into each test project.
/// </summary>
/// <remarks>
/// The output is also needed by xunit's adapter for <c>dotnet test</c>. It treats an exited test process as crashed ("with exit
/// code 0") if it has not yet read the end of the run from the pipe and the last message is more than a minute old. After a
/// longer silent test, the process exit would race with the pipe reader, which can be delayed on a busy machine.
/// </remarks>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class StillRunningAttribute : BeforeAfterTestAttribute
{
    /// <summary>Half of the adapter's 1-minute limit, which leaves the reader the other half.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Time after which a test is canceled, so that its stack trace shows where it hung. The test platform ends a test that
    /// ignores the cancellation. Both are disabled for long runs, whose duration is configurable.
    /// </summary>
    private static readonly TimeSpan Max =
        ((string[])["OPSYNC_LONG", "OPSYNC_SEEDS", "OPSYNC_FUZZ_RUNS", "BENCH_OUTAGE_SECONDS"])
        .Any(name => Environment.GetEnvironmentVariable(name) is not null)
        ? TimeSpan.MaxValue : TestTime.Hang;

    private readonly ConcurrentDictionary<string, ITimer> _timers = new();

    /// <inheritdoc/>
    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        if (Xunit.TestContext.Current.TestOutputHelper is not { } output) return;
        long started = TimeProvider.System.GetTimestamp();
        Xunit.ITestContext context = Xunit.TestContext.Current;
        _timers[test.UniqueID] = TimeProvider.System.CreateTimer(
            _ =>
            {
                TimeSpan passed = TimeProvider.System.GetElapsedTime(started);
                Print(output, passed);
                if (passed > Max) context.CancelCurrentTest();
            },
            null,
            Period,
            Period);
    }

    /// <inheritdoc/>
    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        if (_timers.TryRemove(test.UniqueID, out ITimer? timer)) timer.Dispose();
    }

    private static void Print(Xunit.ITestOutputHelper output, TimeSpan passed)
    {
        try
        {
            output.WriteLine($"Still running after {passed.TotalSeconds:F0} s.");
        }
        catch (InvalidOperationException)
        {
            // The test has just finished.
        }
    }
}
