using System.Text;
using System.Text.Json;
using OpSync.Cli.Diagnostics;
using OpSync.Contracts.Storing;
using OpSync.Grains.Documents;
using OpSync.Hosting;
using OpSync.Hosting.Cluster;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Model;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Storage.GrainStorage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Diagnostics;

public sealed class StoredSecretsCheckTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Doctor_and_upgrade_check_name_the_nodes_that_are_unencrypted_or_need_the_previous_secret()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions options = new() { ConnectionString = await server.CreateDatabaseAsync() };
        Assert.Empty(await StoredSecretsCheck.FindUnencryptedAsync(options, Severity.Warning, Token));
        await using PostgresDatabase database = await PostgresDatabase.OpenAsync(options, null, Token);
        ServiceConfig replaced = ParseSilo(ClusterSecrets.Second, previous: ClusterSecrets.First);
        byte[] previousKey = EncryptionKeys.Of(ParseSilo(ClusterSecrets.First, "")).Current;
        SecretBox before = new([previousKey]);
        await LastValidChains.SaveAsync(
            replaced.Silo with { Database = database, SecretKey = previousKey }, replaced.Chains, Token);
        await StoreAsync("exposed", 1, """{"ChainId":10,"Url":"http://a:8551/","JwtSecret":"AQID"}""");
        await StoreAsync("plain", 1, """{"ChainId":10,"Url":"http://b:9545/"}""");
        await StoreAsync("damaged", 2, "{");
        await StoreAsync("encrypted", 2, Encoding.UTF8.GetString(before.Encrypt("node/encrypted", "{}"u8.ToArray())));

        Opsync.Result upgrade = await Opsync.RunAsync("upgrade-check", "--postgres", options.ConnectionString, "--json");
        Assert.Contains("secrets of exposed.", upgrade.ExpectExit(0).Output, StringComparison.Ordinal);
        Assert.True((await FindAsync(replaced, "secrets of exposed.")).NeedsAction);
        Assert.True((await FindAsync(ParseSilo(ClusterSecrets.Second, "typo"), "settings of damaged, encrypted.")).NeedsAction);
        Assert.False((await FindAsync(replaced, "still needed for encrypted.")).NeedsAction);

        // A silo that starts with a mistyped previous secret stores the nodes of its file with the current one.
        SecretBox current = new([EncryptionKeys.Of(replaced).Current]);
        await StoreAsync("in-file", 2, Encoding.UTF8.GetString(current.Encrypt("node/in-file", "{}"u8.ToArray())));
        CheckResult mistyped =
            Assert.Single(await StoredSecretsCheck.CheckKeysAsync(options, ParseSilo(ClusterSecrets.Second, "typo"), Token));
        Assert.Contains("settings of damaged, encrypted.", mistyped.Text, StringComparison.Ordinal);
        Assert.True(mistyped.NeedsAction);

        Assert.Equal(1, await MemberAdmission.PrepareSiloAsync(replaced, database, Token));

        await FindAsync(replaced, "settings of damaged.");
        await StoreAsync("damaged", 1, """{"ChainId":10,"Url":"http://c:9545/"}""");
        await FindAsync(replaced, "No stored secret needs cluster.previousSecret");
        SavedChains chains = JsonSerializer.Deserialize(
            await PostgresStateRows.ReadAsync(options, LastValidChains.Key, Token), SavedChainsJson.Default.SavedChains)!;
        Assert.True(current.TryDecrypt("chains", chains.Encrypted!, out _));

        async Task<CheckResult> FindAsync(ServiceConfig config, string text) => Assert.Single(
            await DatabaseChecks.RunAsync(options, config, Token), c => c.Text.Contains(text, StringComparison.Ordinal));

        Task StoreAsync(string node, int version, string json) => PostgresStateRows.WriteAsync(
            database, new StateKey("node", node, "node"),
            StateSerializer.Encode(new StateBlob { Version = version, Json = Encoding.UTF8.GetBytes(json) }), Token);

        ServiceConfig ParseSilo(string secret, string previous)
        {
            SettingValues values = new();
            values.AddText("chains[0].network", "op-mainnet", "test");
            values.AddText("postgres", options.ConnectionString, "test");
            values.AddText("cluster.secret", secret, "test");
            values.AddText("cluster.previousSecret", previous, "test");
            return new ServiceConfigParser(values, Role.Silo).Parse()!;
        }
    }
}
