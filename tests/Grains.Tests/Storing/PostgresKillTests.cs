using OpSync.SiloKit;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>Kill tests on PostgreSQL: scores, bans, open ranges and blocks all survive.</summary>
[Long]
public sealed class PostgresKillTests(PostgresKillTests.Server shared) : KillContract, IClassFixture<PostgresKillTests.Server>
{
    private protected override async Task<SiloWorld> StartAsync(WorldOptions options)
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        return await SiloWorld.StartAsync(
            options with
            {
                Postgres =
                    new PostgresOptions { ConnectionString = await shared.Postgres!.CreateDatabaseAsync(), PageLength = 250 }
            });
    }

    /// <summary>One server shared by all tests, with a database for each. No test disrupts the server.</summary>
    public sealed class Server : Fixture
    {
        public PostgresServer? Postgres { get; private set; }

        protected override async ValueTask StartAsync()
        {
            if (PostgresServer.Obstacle is null) Postgres = await PostgresServer.StartAsync();
        }

        protected override async ValueTask StopAsync()
        {
            if (Postgres is not null) await Postgres.DisposeAsync();
        }
    }
}
