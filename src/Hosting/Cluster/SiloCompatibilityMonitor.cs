using Microsoft.Extensions.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>Stops a gateway, with the reason, once silos run that have another version, secret or kind of TLS.</summary>
/// <remarks>A gateway has no membership row, so silos that start after it cannot refuse it. Only its connections fail.</remarks>
internal sealed class SiloCompatibilityMonitor(ServiceConfig config, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using PostgresDatabase database = PostgresDatabase.Create(config.Postgres!, time);
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        string? refusal = null;

        // Other components report a database outage.
        await Loop.RunPeriodicAsync(Period, time, CheckAsync, static _ => { }, end.Token);
        if (refusal is not null) throw new IOException(refusal);

        async Task CheckAsync(CancellationToken stop)
        {
            try
            {
                // A statement that was sent cannot be canceled, and the shutdown waits for this service.
                await PostgresMembers.RecheckAsync(database, config.Postgres!.Manner!, config.Silo.Cluster!.ClusterId, stop)
                    .WaitAsync(stop);
            }
            catch (DatabaseRefusedException e)
                when (e.Reason is DatabaseRefusal.OtherContract or DatabaseRefusal.SettingsMismatch)
            {
                refusal = e.Message;
                await end.CancelAsync();
            }
        }
    }
}
