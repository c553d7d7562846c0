using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Blocks;

/// <summary>Tests <c>opsync migrate</c>. Crash tests for a service on PostgreSQL are in tests/Cluster.</summary>
public sealed class MigrateTests
{
    [Full(Part.Program)]
    [Fact]
    public async Task Migrate_applies_the_schema_once_and_fails_for_an_invalid_or_unreachable_database()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        string database = await postgres.CreateDatabaseAsync();
        Assert.Contains(
            "applied 0001-orleans", (await Opsync.RunAsync("migrate", "--postgres", database)).ExpectExit(0).Output,
            StringComparison.Ordinal);
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["opsync.json"], $$"""{"postgres": "{{database}}"}""");
        Assert.Contains(
            "up to date", (await Opsync.RunAsync("migrate", "--config", temp["opsync.json"])).ExpectExit(0).Output,
            StringComparison.Ordinal);
        (await Opsync.RunAsync("migrate", "--postgres", "Nonsense")).ExpectExit(2);
        (await Opsync.RunAsync("migrate", "--postgres", "Host=/nowhere;Username=u")).ExpectExit(1);
    }
}
