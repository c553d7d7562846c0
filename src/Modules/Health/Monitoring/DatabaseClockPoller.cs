using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Grains;
using OpSync.Silo.Http;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>
/// Polls the cluster database for its time, to detect clock skew. Silos whose clocks differ by more than 10 s declare each other
/// dead.
/// </summary>
internal sealed class DatabaseClockPoller(
    PostgresDatabase database, ClockSkewMonitor clock, TimeProvider time, ILogger<DatabaseClockPoller> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(20);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        Period, time, PollAsync, e => SharedLog.Failed(log, nameof(DatabaseClockPoller), e), stoppingToken);

    private async Task PollAsync(CancellationToken stop)
    {
        try
        {
            clock.Record("database", await database.GetTimeAsync(stop).ConfigureAwait(false));
        }
        catch (StoreUnavailableException)
        {
            // Reported elsewhere.
        }
    }
}
