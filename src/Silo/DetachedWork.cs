namespace OpSync.Silo;

/// <summary>Starts silo work that a grain's turn has caused, but must neither run nor wait for. The work runs outside the grain's
/// scheduler and outside its call chain.</summary>
internal static class DetachedWork
{
    /// <summary>Runs the work on the thread pool. The work must handle its own failures.</summary>
    public static void Run(Func<Task> work)
    {
        if (ExecutionContext.IsFlowSuppressed())
        {
            _ = Task.Run(work);
            return;
        }

        using AsyncFlowControl flow = ExecutionContext.SuppressFlow();
        _ = Task.Run(work);
    }
}
