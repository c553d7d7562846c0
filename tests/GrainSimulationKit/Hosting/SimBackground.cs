using OpSync.Contracts;
using OpSync.Modules.Fleet.Nodes;

namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>Replaces the thread pool of a simulated process. Its work ends when the process is killed.</summary>
internal sealed class SimBackground(SimSilo silo) : BackgroundScheduler
{
    private readonly Context _context = new(silo);

    /// <summary>Starts work. An exception fails the scenario, unless an outage explains it.</summary>
    public override void Start(Func<Task> work) => _context.Post(state => _ = RunAsync(work), null);

    /// <summary>
    /// Starts work that uses <c>ConfigureAwait(false)</c>. It resumes inside the event that completes its task, so it must be
    /// the only one that awaits that task.
    /// </summary>
    public void StartInline(Func<Task> work) => silo.Scheduler.After(TimeSpan.Zero, () => _ = RunAsync(work));

    public override TaskCompletionSource NewSignal() => new();

    private async Task RunAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e)
        {
            if (!TransientErrors.IsTransient(e)) silo.Fail(e);
        }
    }

    private sealed class Context(SimSilo silo) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
            if (silo.IsOnItsThread) silo.Scheduler.After(TimeSpan.Zero, () => Enter(d, state));
            else silo.Fail(new SimulationException("Background work waits for the thread pool, which no seed decides."));
        }

        private void Enter(SendOrPostCallback callback, object? state)
        {
            SynchronizationContext? outer = Current;
            SetSynchronizationContext(this);
            try
            {
                callback(state);
            }
            finally
            {
                SetSynchronizationContext(outer);
            }
        }
    }
}
