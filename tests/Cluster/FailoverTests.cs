using Npgsql;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// PostgreSQL fails over during a range sync. For a while, its host name still resolves to the old primary, which has become a
/// standby.
/// </summary>
[Full(Part.Cluster)]
public sealed class FailoverTests
{
    private const int Blocks = 3_000, Silos = 2;

    /// <summary>Deadline for the gateway and a silo to report that storage is read-only.</summary>
    private static readonly TimeSpan ReportDeadline = TestTime.Deadline(20);

    [Fact]
    public async Task Range_resumes_automatically_once_the_host_name_resolves_to_the_new_primary()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer first = await PostgresServer.StartAsync();
        await using PostgresServer second = await first.StartStandbyAsync();
        await SetSynchronousAsync(first);   // so that no acknowledged block is lost
        using FailoverAddress name = new();
        name.LeadTo(first);
        await using Deployment deployment = await Deployment.StartAsync(
            first, new SampleBlocks(Blocks), peers: 3, Silos, isFast: false, name: name);
        string range = await deployment.PostAsync();
        await deployment.StoredAsync(100);

        await first.StopAsync(crash: true);
        await second.PromoteAsync();
        await using PostgresServer old = await second.StartStandbyAsync();
        name.LeadTo(old);
        long readOnly = TimeProvider.System.GetTimestamp();
        await deployment.SaysAsync("/readyz", "does not accept writes");
        TimeSpan reportedAfter = TimeProvider.System.GetElapsedTime(readOnly);
        Assert.False(await deployment.IsReadyAsync(0));

        long stored = await deployment.CountAsync(), moved = TimeProvider.System.GetTimestamp();
        name.LeadTo(second);
        await deployment.StoredAsync(stored + 1);
        TimeSpan stalled = TimeProvider.System.GetElapsedTime(moved);
        await deployment.SaysAsync("/readyz", "\"ok\":true");
        TimeSpan ready = TimeProvider.System.GetElapsedTime(moved);

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"seen after {reportedAfter.TotalSeconds:F1} s; "
            + $"after the name moved, a block was stored after {stalled.TotalSeconds:F1} s, "
            + $"and all was ready after {ready.TotalSeconds:F1} s");
        deployment.Hurry();
        Assert.Equal("complete", (string?)(await deployment.EndAsync(range))["state"]);
        await deployment.AssertCompleteAsync();
        Assert.InRange(reportedAfter, TimeSpan.Zero, ReportDeadline);
    }

    private static async Task SetSynchronousAsync(PostgresServer server)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(server.ConnectionString);
        foreach (string sql in (string[])["ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"])
        {
            await using NpgsqlCommand command = source.CreateCommand(sql);
            await command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
        }
    }
}
