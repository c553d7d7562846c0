using System.Diagnostics;
using System.Text.RegularExpressions;
using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.StorageCrashHost;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Runs the manual's commands, with a role that only owns its database.</summary>
public sealed class PostgresBackupTests
{
    private static readonly TestChain Chain = new(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Documented_restore_returns_to_the_backup_without_its_members_and_accepts_new_partitions()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        Skip.UnlessTool("pg_dump");
        using TempDirectory temp = new();
        await using PostgresServer server = await PostgresServer.StartAsync();
        await using (NpgsqlConnection admin = new($"{server.ConnectionString};Pooling=false"))
        {
            await admin.OpenAsync(Token);
            await admin.ExecuteAsync("CREATE ROLE opsync LOGIN");
            await admin.ExecuteAsync("CREATE DATABASE opsync OWNER opsync");
        }

        string connection = $"host={server.Directory} user=opsync dbname=opsync";
        PostgresOptions options = new() { ConnectionString = connection, PageLength = 100 };
        await using (PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token))
        {
            await using PostgresBlockStore store = await database.OpenBlocksAsync(TestChain.Identity, Token);
            await store.AppendAsync(Chain.Items(1, 150), Token);
            await using NpgsqlConnection member = await database.Source.OpenConnectionAsync(Token);
            await member.ExecuteAsync("INSERT INTO orleansmembershipversiontable (deploymentid) VALUES ('opsync')");
            await RunAsync("Back up PostgreSQL");
            await store.AppendAsync(Chain.Items(151, 250), Token);
        }

        await RunAsync("Restore from a backup");

        await using PostgresDatabase restored =
            await PostgresDatabase.OpenAsync(options with { MigrateAtStart = false }, null, Token);
        await using PostgresBlockStore blocks = await restored.OpenBlocksAsync(TestChain.Identity, Token);
        Assert.Equal(150, await blocks.CountAsync(Token));
        await blocks.AppendAsync(Chain.Items(151, 350), Token);
        Assert.Equal(350, await blocks.CountAsync(Token));
        await using NpgsqlConnection session = await restored.Source.OpenConnectionAsync(Token);
        Assert.Equal(0L, await session.ScalarAsync("SELECT count(*) FROM orleansmembershipversiontable"));

        async Task RunAsync(string heading)
        {
            ProcessStartInfo start = new("sh", ["-ec", $"exec >/dev/null\n{CommandsOf(heading)}"])
            {
                WorkingDirectory = temp.Path,
                RedirectStandardError = true,

                // The search path of psql may select the schema of another deployment.
                Environment = { ["DATABASE"] = connection, ["PGOPTIONS"] = "-c search_path=another" },
            };
            using Process shell = Process.Start(start)!;
            string errors = await shell.StandardError.ReadToEndAsync(Token);
            await shell.WaitForExitAsync(Token);
            Assert.True(shell.ExitCode == 0, errors);
        }
    }

    private static string CommandsOf(string heading)
    {
        string page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "maintain.md"));
        string section = page.Split($"### {heading}\n")[1].Split("\n##")[0];
        return string.Concat(Regex.Matches(section, "```sh\n(.*?)```", RegexOptions.Singleline).Select(m => m.Groups[1].Value));
    }
}
