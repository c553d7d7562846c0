namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>Fails the calls that get no response in time. A call that has started keeps running.</summary>
/// <remarks>The calls share one scheduled event, because one for each would keep thousands of calls in memory.</remarks>
internal sealed class CallTimeouts(EventScheduler scheduler)
{
    /// <summary>The Orleans response timeout.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);

    private readonly Queue<(SimCall Call, TimeSpan Deadline)> _calls = new();
    private bool _isScheduled;

    public void Add(SimCall call)
    {
        DropCompleted();
        _calls.Enqueue((call, scheduler.Now + ResponseTimeout));
        if (!_isScheduled) ScheduleNext();
    }

    private void DropCompleted()
    {
        while (_calls.Count > 0 && _calls.Peek().Call.Answer.IsCompleted) _calls.Dequeue();
    }

    private void ScheduleNext()
    {
        _isScheduled = _calls.Count > 0;
        if (_isScheduled) scheduler.After(_calls.Peek().Deadline - scheduler.Now, Expire);
    }

    private void Expire()
    {
        while (_calls.Count > 0 && _calls.Peek().Deadline <= scheduler.Now)
        {
            SimCall call = _calls.Dequeue().Call;
            if (!call.Answer.IsCompleted) call.Complete(Task.FromException(new TimeoutException()));
        }

        DropCompleted();
        ScheduleNext();
    }
}
