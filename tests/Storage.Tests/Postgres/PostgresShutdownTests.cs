using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Calls that are pending when their caller or the database object shuts down.</summary>
public sealed class PostgresShutdownTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Call_that_waits_for_a_connection_fails_after_disposal()
    {
        PostgresOptions options = await SharedPostgres.NewSchemaAsync();
        PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        while (database.StateGate.CurrentCount > 0) await database.StateGate.WaitAsync(Token);
        Task waiting = database.GetTimeAsync(Token);

        await database.DisposeAsync();
        database.StateGate.Release();   // an earlier call ends

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(TestTime.Max, Token));
        await SharedPostgres.DropAsync(options);
    }

    [Long]
    [Fact]
    public async Task Clock_query_is_canceled_although_the_server_is_frozen()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions options =
            await SharedPostgres.NewSchemaAsync(server.ConnectionString) with { CommandTimeout = TimeSpan.FromMinutes(10) };
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        await database.GetTimeAsync(Token);   // leaves an open connection, on which the next query is sent immediately
        await server.FreezeAsync(on: true);
        using CancellationTokenSource stop = new();
        Task query = database.GetTimeAsync(stop.Token);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => query.WaitAsync(TestTime.Max, CancellationToken.None));
    }
}
