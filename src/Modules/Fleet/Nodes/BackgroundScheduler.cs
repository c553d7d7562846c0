namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Runs work outside grain turns, on the thread pool. The simulation runs it on its own thread instead.</summary>
internal class BackgroundScheduler
{
    /// <summary>Starts work that outlives the calling grain turn, without that turn's request context.</summary>
    public virtual void Start(Func<Task> work)
    {
        using (ExecutionContext.SuppressFlow()) _ = Task.Run(work);
    }

    /// <summary>Creates a signal whose waiters do not delay the code that sets it.</summary>
    public virtual TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
