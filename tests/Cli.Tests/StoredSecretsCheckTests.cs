using System.Text;
using OpSync.Cli.Diagnostics;
using OpSync.Contracts.Storing;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests;

public sealed class StoredSecretsCheckTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Doctor_and_upgrade_check_name_only_the_nodes_with_unencrypted_secrets()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions options = new() { ConnectionString = await server.CreateDatabaseAsync() };
        Assert.Empty(await StoredSecretsCheck.RunAsync(options, Severity.Warning, Token));
        await PostgresDatabase.MigrateAsync(options, Token);
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        await StoreAsync("exposed", 1, """{"ChainId":10,"Url":"http://a:8551/","JwtSecret":"AQID"}""");
        await StoreAsync("plain", 1, """{"ChainId":10,"Url":"http://b:9545/"}""");
        await StoreAsync("encrypted", 2, """{"Keys":["AQID"],"Text":"AQID"}""");

        Opsync.Result upgrade = await Opsync.RunAsync("upgrade-check", "--postgres", options.ConnectionString, "--json");
        IReadOnlyList<CheckResult> doctor = await DatabaseChecks.RunAsync(options, usesMemberKey: false, Token);

        Assert.Contains("secrets of exposed.", upgrade.ExpectExit(0).Output, StringComparison.Ordinal);
        CheckResult finding = Assert.Single(doctor, static c => c.About == "unencrypted secrets");
        Assert.True(finding.NeedsAction);
        Assert.Matches(@"secrets of exposed\..*cluster\.secret", finding.FullText);

        Task StoreAsync(string node, int version, string json) => PostgresStateRows.WriteAsync(
            database, new StateKey("node", node, "node"),
            StateSerializer.Encode(new StateBlob { Version = version, Json = Encoding.UTF8.GetBytes(json) }), Token);
    }
}
