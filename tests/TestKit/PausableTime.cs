using System.Diagnostics;

namespace OpSync.TestKit;

/// <summary>A real clock whose timestamps advance only while it runs. It starts paused. Timers are unchanged.</summary>
internal sealed class PausableTime : TimeProvider
{
    private readonly Lock _lock = new();
    private readonly Stopwatch _watch = new();

    public override long GetTimestamp()
    {
        lock (_lock) return _watch.ElapsedTicks;
    }

    public void Resume()
    {
        lock (_lock) _watch.Start();
    }

    public void Pause()
    {
        lock (_lock) _watch.Stop();
    }
}
