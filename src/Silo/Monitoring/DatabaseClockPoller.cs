using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Storage;
using OpSync.Storage.Postgres;

namespace OpSync.Silo.Monitoring;

/// <summary>Asks the database of a cluster for the time. Silos whose clocks differ by more than 10 s take each other for
/// dead.</summary>
internal sealed class DatabaseClockPoller(
    PostgresDatabase database, ClockSkewMonitor clock, TimeProvider time, ILogger<DatabaseClockPoller> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(20);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Loop.RunPeriodicAsync(
        Period, time, PollAsync, e => Log.Failed(log, nameof(DatabaseClockPoller), e), stoppingToken);

    private async Task PollAsync(CancellationToken stop)
    {
        try
        {
            clock.Record("database", await database.GetTimeAsync(stop).ConfigureAwait(false));
        }
        catch (StoreUnavailableException)
        {
            // Others tell of that.
        }
    }
}
