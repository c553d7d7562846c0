using System.Text;
using Npgsql;
using OpSync.Contracts.Storing;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests;

public sealed class SiloReleaseCheckTests
{
    private const string Release050 = "c0b8694a", Release060 = "3ded59f2";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Upgrade_check_fails_only_while_silos_before_the_previous_release_are_running()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions options = new() { ConnectionString = await server.CreateDatabaseAsync() };
        await PostgresDatabase.MigrateAsync(options, Token);
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);

        await StoreMonitorAsync(Release050);
        (await CheckAsync()).ExpectExit(0);

        await AddLiveSiloAsync(options);
        Assert.Contains("0.6.0 first", (await CheckAsync()).ExpectExit(1).Output, StringComparison.Ordinal);

        await StoreMonitorAsync(Release060);
        (await CheckAsync()).ExpectExit(0);

        Task<Opsync.Result> CheckAsync() => Opsync.RunAsync("upgrade-check", "--postgres", options.ConnectionString, "--json");

        Task StoreMonitorAsync(string release)
        {
            string json = File.ReadLines(RepositoryRoot.Combine("tests", "Vectors", "released", release, "documents.txt"))
                .Select(static l => l.Split(' ', 4)).Single(static l => l[0] == "watch")[3];
            StateBlob stored = new() { Version = 1, Json = Encoding.UTF8.GetBytes(json) };
            return PostgresStateRows.WriteAsync(
                database, new StateKey("watch", "0", "watch"), StateSerializer.Encode(stored), Token);
        }
    }

    private static async Task AddLiveSiloAsync(PostgresOptions options)
    {
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(options.ConnectionString);
        await using NpgsqlCommand command = source.CreateCommand("""
            INSERT INTO orleansmembershipversiontable (deploymentid) VALUES ('c');
            INSERT INTO orleansmembershiptable
              (deploymentid, address, port, generation, siloname, hostname, status, proxyport, starttime, iamalivetime)
            VALUES ('c', '10.0.0.1', 11111, 1, 'silo-0', 'host', 3, 30000, now(), now() + interval '1 hour')
            """);
        await command.ExecuteNonQueryAsync(Token);
    }
}
