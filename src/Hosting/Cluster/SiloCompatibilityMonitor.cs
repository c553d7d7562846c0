using Microsoft.Extensions.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>Stops a member, with the reason, once silos run that have another version, secret or kind of TLS.</summary>
/// <remarks>
/// Silos that start later cannot refuse a member without a membership row: a gateway, or a silo that started at the same moment.
/// Only its connections fail.
/// </remarks>
internal sealed class SiloCompatibilityMonitor(ServiceConfig config, IHostApplicationLifetime lifetime, TimeProvider time)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (await WaitForRefusalAsync(stoppingToken) is { } refusal) throw new IOException(refusal);

        // A background service that ends would stop the process.
        await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>Null once the process stops, or a silo has joined.</returns>
    private async Task<string?> WaitForRefusalAsync(CancellationToken stoppingToken)
    {
        await using PostgresDatabase database = PostgresDatabase.Create(config.Postgres!, time);
        CancellationToken joined = config.Role == Role.Silo ? lifetime.ApplicationStarted : CancellationToken.None;
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, joined);
        string? refusal = null;

        // Other components report a database outage.
        await Loop.RunPeriodicAsync(Period, time, CheckAsync, static _ => { }, end.Token);
        return refusal;

        async Task CheckAsync(CancellationToken stop)
        {
            try
            {
                // A statement that was sent cannot be canceled, and the shutdown waits for this service.
                await MemberAdmission.RecheckAsync(config, database, stop).WaitAsync(stop);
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
