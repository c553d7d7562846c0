using OpSync.Contracts.Monitoring;
using Orleans.Concurrency;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Runs this silo's checks, one run at a time. It has no state, so it also works during a database outage.</summary>
[StatelessWorker(1)]
[Reentrant]
[GrainType("doctor")]
internal sealed class DoctorGrain(IServiceChecker? checker = null) : Grain, IDoctorGrain
{
    private Task<CheckReport[]> _run = Task.FromResult<CheckReport[]>([]);

    public Task<CheckReport[]> Check()
    {
        if (checker is not null && _run.IsCompleted) _run = checker.RunAsync();
        return _run;
    }
}
