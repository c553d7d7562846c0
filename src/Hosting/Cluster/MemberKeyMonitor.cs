using Microsoft.Extensions.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Storage.Postgres;

namespace OpSync.Hosting.Cluster;

/// <summary>
/// Makes <c>opsync member-key new</c> refuse while this member runs. Stops the member if the database gets another key
/// nevertheless, for example while the member is disconnected, because it could not connect to members that start later.
/// </summary>
/// <remarks>A key that is missing or cannot be read changes nothing: the member keeps the one that it started with.</remarks>
/// <param name="shared">The connections of a silo. Null for a gateway, which opens one for this purpose.</param>
internal sealed class MemberKeyMonitor(ServiceConfig config, PostgresDatabase? shared, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using PostgresDatabase? own = shared is null ? PostgresDatabase.Create(config.Postgres!, time) : null;
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        bool isReplaced = false;

        // Other components report a database outage.
        await Loop.RunPeriodicAsync(Period, time, CheckAsync, static _ => { }, end.Token);
        if (isReplaced) throw new IOException("The database has a new member key. Restart this process to use it.");

        async Task CheckAsync(CancellationToken stop)
        {
            // A statement that was sent cannot be canceled, and the shutdown waits for this service.
            MemberKey? stored = await PostgresMemberKey.HoldAsync(shared ?? own!, stop).WaitAsync(stop);
            isReplaced = stored is not null && !stored.IsSameAs(config.MemberKey);
            if (isReplaced) await end.CancelAsync();
        }
    }
}
