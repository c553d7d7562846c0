using OpSync.Contracts.Ranges;
using OpSync.SiloKit;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Storing;

/// <summary>PostgreSQL becomes unavailable under load and recovers. Ranges resume automatically, and no data is lost.</summary>
[Long]
public sealed class PostgresOutageTests
{
    private const ulong First = 1, Last = 600;

    [Theory]
    [InlineData("restart")]
    [InlineData("crash")]
    [InlineData("freeze")]
    public async Task Range_completes_despite_a_database_outage(string outage)
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions postgres = new()
        {
            ConnectionString = await server.CreateDatabaseAsync(),
            CommandTimeout = TimeSpan.FromSeconds(outage == "freeze" ? 1 : 30),
            RetryTime = TimeSpan.FromSeconds(1),
            PageLength = 250,
        };
        WorldOptions options = new() { Postgres = postgres, PostgresRetryClock = outage == "freeze" ? server.FrozenTime : null };
        await using SiloWorld world = await SiloWorld.StartAsync(options);
        ScriptedPeer[] peers = [ScriptedPeer.Honest("honest-1"), ScriptedPeer.Honest("honest-2")];
        ResponseGate tap = new(Last - 100);
        foreach (ScriptedPeer peer in peers) peer.Tap = tap;
        await world.AddAsync(peers);
        string range = await world.PostAsync(First, Last);
        foreach (int enough in (int[])[60, 250])
        {
            await SiloWorld.UntilAsync(
                () => Task.FromResult(world.Store.Durable.Count >= enough),
                () => $"{world.Store.Durable.Count} blocks are durable, {enough} never were.");
            if (outage == "freeze")
            {
                await server.FreezeAsync(on: true);
                tap.Open(200);   // so that there are blocks to store
                await SiloWorld.UntilAsync(() => SaysSoAsync(world, range), "The database outage was not reported.");
                await server.FreezeAsync(on: false);
            }
            else
            {
                tap.Open(200);   // these arrive during the outage
                await server.StopAsync(crash: outage == "crash");
                await server.StartAgainAsync();
            }
        }

        tap.Open(Last);

        Assert.Equal(RangeState.Complete, (await world.EndAsync(range)).State);
        await world.AssertHoldsAsync(First, Last);
        await world.BudgetReturnsAsync();
    }

    /// <summary>
    /// Returns whether the outage is reported, either in the range's status or, if a failed write deactivated its grain, as an
    /// exception.
    /// </summary>
    private static async Task<bool> SaysSoAsync(SiloWorld world, string range)
    {
        const string words = "is unreachable";
        try
        {
            return (await world.Range(range).GetReport()).StallText.Contains(words, StringComparison.Ordinal);
        }
        catch (OrleansException e)
        {
            return e.Message.Contains(words, StringComparison.Ordinal);
        }
    }
}
