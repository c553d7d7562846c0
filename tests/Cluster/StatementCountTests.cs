using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>The load that a chain at the tip puts on PostgreSQL.</summary>
[Full(Part.Cluster)]
public sealed class StatementCountTests
{
    /// <summary>Two polls of the source, each with new safe and finalized heads.</summary>
    private const ulong WindowBlocks = 8;

    private const double StatementsMax = 20;

    /// <summary>A pause of the machine causes retries and backfills, so one undisturbed window is enough.</summary>
    [Fact]
    public async Task Block_costs_at_most_20_statements_with_a_source_and_three_clients()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        using TempDirectory temp = new();
        await using PostgresServer postgres = await PostgresServer.StartAsync(countsStatements: true);
        string database = await postgres.CreateDatabaseAsync();
        await using StatementCounter counter = new(database);
        await using LiveChain chain = await LiveChain.StartAsync(temp.Path, past: 12);
        await using ScriptedEngine first = chain.CreateReplica(), second = chain.CreateReplica(), third = chain.CreateReplica();
        ScriptedEngine[] clients = [first, second, third];
        await WriteConfigAsync(temp, chain, clients, database);
        await using Service service = await Service.StartAsync("--config", temp["opsync.json"]);
        await UntilAsync(() => clients.All(static c => c.Model.Finalized?.Number > 0));

        (double perBlock, _) = await TestTime.UntilAsync(
            CountAsync, static count => count.PerBlock <= StatementsMax,
            static count => $"{count.PerBlock:0.0} statements per block:\n{string.Join('\n', count.Statements)}");
        TestContext.Current.TestOutputHelper?.WriteLine($"{perBlock:0.0} statements per block");

        async Task<(double PerBlock, List<(string Sql, long Calls)> Statements)> CountAsync()
        {
            await counter.ResetAsync();
            ulong start = chain.Head;
            ulong finalized = clients.Max(static c => c.Model.Finalized?.Number ?? 0);
            await UntilAsync(() => clients.All(c => c.Head >= start + WindowBlocks && c.Model.Finalized?.Number > finalized));
            ulong blocks = clients.Min(static c => c.Head) - start;
            List<(string Sql, long Calls)> statements = await counter.ReadAsync();
            return (statements.Sum(static s => s.Calls) / (double)blocks, statements);
        }
    }

    private static Task UntilAsync(Func<bool> condition) =>
        TestTime.UntilAsync(() => Task.FromResult(condition()), static isSo => isSo, static _ => "The clients do not advance.");

    private static async Task WriteConfigAsync(TempDirectory temp, LiveChain chain, ScriptedEngine[] clients, string database)
    {
        await File.WriteAllTextAsync(temp["jwt.hex"], Convert.ToHexString(clients[0].JwtSecret));
        IEnumerable<JsonNode> nodes = clients.Select(static (client, index) => new JsonObject
        {
            ["name"] = $"client-{index}",
            ["engine"] = $"{client.Url}",
            ["jwtSecret"] = "jwt.hex",
            ["driver"] = "opsync",
        });
        JsonObject config = new()
        {
            ["dataDir"] = "data",
            ["postgres"] = database,
            ["chains"] = new JsonArray(new JsonObject
            {
                ["rollup"] = chain.Rollup,
                ["signer"] = chain.OpNode.Signer,
                ["peers"] = new JsonArray(chain.OpNode.Address),
                ["source"] = $"{chain.SourceUrl}",
                ["endpoints"] = new JsonArray($"{chain.Rpc.Url}"),
                ["receipts"] = "none",   // sample blocks have none
            }),
            ["nodes"] = new JsonArray([.. nodes]),
        };
        await File.WriteAllTextAsync(temp["opsync.json"], config.ToJsonString());
    }
}
