using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Arguments;

public sealed class ConnectionStringCommandTests : IDisposable
{
    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Config_check_and_migrate_reject_a_misplaced_password_without_printing_it()
    {
        string connection = $"Host={_temp.Path},Username=u,Password=hunter2";
        JsonObject config = JsonNode.Parse("""{ "chains": [ { "network": "op-mainnet" } ] }""")!.AsObject();
        config["postgres"] = connection;
        await File.WriteAllTextAsync(_temp["opsync.json"], config.ToJsonString(), TestContext.Current.CancellationToken);

        Opsync.Result[] results =
        [
            await Opsync.RunAsync("migrate", "--postgres", connection),
            await Opsync.RunAsync("config", "check", "--config", _temp["opsync.json"]),
        ];

        Assert.All(results, static result =>
        {
            Assert.NotEqual(0, result.ExitCode);
            Assert.Contains("'host' contains a password", result.Output + result.Error, StringComparison.Ordinal);
            Assert.DoesNotContain("hunter2", result.Output + result.Error, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Upgrade_check_verifies_the_certificate_of_the_server()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        using Certificates right = new(_temp["right"]);
        using Certificates wrong = new(_temp["wrong"]);
        await using PostgresServer server = await PostgresServer.StartWithTlsAsync(right);
        await File.WriteAllTextAsync(
            _temp["role.sql"], "ALTER ROLE postgres PASSWORD 'p'", TestContext.Current.CancellationToken);
        await server.RestoreAsync(server.ConnectionString, _temp["role.sql"]);

        (await CheckAsync($"sslmode=require&sslrootcert={right.Authority}")).ExpectExit(0);
        Opsync.Result refused = (await CheckAsync($"sslmode=require&sslrootcert={wrong.Authority}")).ExpectExit(1);
        Assert.Contains("TLS handshake", refused.Output, StringComparison.Ordinal);

        // An empty variable counts as unset, so the system's CAs apply.
        string system = $"postgresql://postgres:p@127.0.0.1:{server.Port}/postgres?sslrootcert=system";
        Opsync.Result unset =
            await Opsync.RunBehindAsync(["env", "PGSSLROOTCERT="], ["upgrade-check", "--json", "--postgres", system]);
        Assert.Contains("TLS handshake", unset.Output, StringComparison.Ordinal);

        // A member's check reports both causes at once.
        string[] gateway = ["--role", "gateway", "--network", "op-mainnet", "--cluster-secret", "x"];
        Opsync.Result member = (await CheckAsync($"sslmode=require&sslrootcert={wrong.Authority}", gateway)).ExpectExit(1);
        Assert.Matches("at least 32 characters.*TLS handshake", member.Output);

        Task<Opsync.Result> CheckAsync(string query, params string[] more) => Opsync.RunAsync(
        [
            "upgrade-check", "--json", "--postgres", $"postgresql://postgres:p@127.0.0.1:{server.Port}/postgres?{query}", .. more,
        ]);
    }
}
