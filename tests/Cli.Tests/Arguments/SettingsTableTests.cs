using System.Net;
using OpSync.Hosting.Configuration;
using OpSync.ProcessKit;
using OpSync.Silo.Http;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Arguments;

/// <summary>Setting names, and that the documented settings match the program's.</summary>
public sealed class SettingsTableTests
{
    private const string Again = "OPSYNC_WRITE_DOCS=1 dotnet test -c Release tests/Cli.Tests --filter SettingsTable";

    [Fact]
    public async Task Documented_settings_table_matches_the_program()
    {
        string path = RepositoryRoot.Combine("docs", "reference", "configuration.md");
        string page = await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken);
        string table = SettingsReference.Render();
        int start = page.IndexOf('\n', page.IndexOf(Again, StringComparison.Ordinal)) + 1;
        int end = page.IndexOf("\n## ", start, StringComparison.Ordinal);

        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
            await File.WriteAllTextAsync(path, page[..start] + table + page[end..], TestContext.Current.CancellationToken);
        else
            Assert.True(page[start..end] == table, $"docs/reference/configuration.md is out of date. To regenerate it:\n{Again}");
        Assert.Contains(Again, page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Shipped_JSON_schema_matches_the_program()
    {
        string path = RepositoryRoot.Combine("docs", "opsync.schema.json");
        string schema = (await Opsync.RunAsync("config", "schema")).ExpectExit(0).Output;

        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
            await File.WriteAllTextAsync(path, schema, TestContext.Current.CancellationToken);
        Assert.True(
            await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken) == schema,
            $"docs/opsync.schema.json is out of date. To regenerate it:\n{Again}");
    }

    [Fact]
    public void Setting_requires_an_index_exactly_if_it_belongs_to_a_list_entry()
    {
        object?[] fields = [.. typeof(Settings).GetFields().Select(static f => f.GetValue(null))];

        Assert.Equal(SettingTable.All.Where(static s => !s.IsIndexed), fields.OfType<Setting>());
        Assert.Equal(
            SettingTable.All.Where(static s => s.IsIndexed), fields.OfType<EntrySetting>().Select(static e => e.Declaration));
    }

    [Theory]
    [InlineData("http.openRead", "--http-open-read", "OPSYNC_HTTP_OPEN_READ")]
    [InlineData("dataDir", "--data-dir", "OPSYNC_DATA_DIR")]
    [InlineData("memoryBudgetMib", "--memory-budget-mib", "OPSYNC_MEMORY_BUDGET_MIB")]
    public void Flag_and_environment_variable_names_are_derived_from_the_setting_path(string path, string flag, string variable)
    {
        Setting setting = SettingTable.Find(path)!;

        Assert.Equal((flag, variable, path), (setting.Flag, setting.Variable, setting.PathOf(variable)));
    }

    [Theory]
    [InlineData("Up", null, null, null)]
    [InlineData("Silo", null, null, "postgres")]
    [InlineData("Gateway", null, null, "postgres")]
    [InlineData("Silo", "http.listen", "0.0.0.0:8645", null)]
    [InlineData("Gateway", "http.listen", "0.0.0.0:8645", "http.listen")]
    [InlineData("Gateway", "http.corsOrigins", "https://app.example,http://localhost:3000,chrome-extension://abcdefgh,*", null)]
    [InlineData("Gateway", "http.corsOrigins", "https://app.example/", "http.corsOrigins")]
    [InlineData("Gateway", "http.corsOrigins", "app.example", "http.corsOrigins")]
    [InlineData("Gateway", "p2p.listen", "nowhere", null)]
    [InlineData("Silo", "p2p.listen", "nowhere", "p2p.listen")]
    [InlineData("Gateway", "p2p.block", "nobody", null)]
    [InlineData("Silo", "p2p.block", "192.0.2.0/24,192.0.2.256", "p2p.block")]
    [InlineData("Up", "p2p.allow", "16Uiu2HAm3xM6gpiHUyUqkPydkuKFC1Bkae7LUqzHrEQEMC1Kc4z9, 2001:db8::/32, 192.0.2.7", null)]
    [InlineData("Up", "p2p.allowOnly", "true", "p2p.allowOnly")]
    [InlineData("Up", "cluster.siloPort", "0", null)]
    [InlineData("Silo", "cluster.siloPort", "0", "cluster.siloPort")]
    [InlineData("Silo", "cluster.siloPort", "30000", "cluster.gatewayPort")]
    [InlineData("Silo", "cluster.address", "0.0.0.0", "cluster.address")]
    [InlineData("Silo", "cluster.id", "a b", "cluster.id")]
    [InlineData("Silo", "health.listen", "8646", "health.listen")]
    [InlineData("Silo", "p2p.keyDir", "keys", "p2p.keyDir")]
    public void Each_role_validates_only_the_settings_it_uses(string roleName, string? path, string? value, string? faulty)
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("cluster.siloName", "silo", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        if (path is not null)
        {
            values.AddText("postgres", "Host=db;Database=opsync", "test");
            values.AddText(path, value!, "test");
        }

        ServiceConfig? config = new ServiceConfigParser(values, Enum.Parse<Role>(roleName)).Parse();

        Assert.Equal(faulty is null ? [] : [faulty], values.Problems.Select(p => p.Path));
        Assert.Equal(faulty is null, config is not null);
    }

    [Fact]
    public void Silo_with_a_key_directory_selects_the_key_file_by_the_ordinal_in_its_name()
    {
        SettingValues values = new();
        values.AddText("chains[0].network", "op-mainnet", "test");
        values.AddText("postgres", "Host=db;Database=opsync", "test");
        values.AddText("cluster.siloName", "my-opsync-silo-12", "test");
        values.AddText("cluster.secret", ClusterSecrets.First, "test");
        values.AddText("p2p.keyDir", "/keys", "test");

        ServiceConfig config = new ServiceConfigParser(values, Role.Silo).Parse()!;

        Assert.Equal(("/keys/opsync-silo-12.key", true), (config.KeyFile, config.HasKeyDir));
        Assert.Null(config.Gateway);
    }

    [Theory]
    [InlineData("X-Api-Key: k1\r\n\r\nAuthorization:Bearer a:b\r\n", "X-Api-Key=k1;Authorization=Bearer a:b", null)]
    [InlineData("X-Api-Key: k1\nsecret", "X-Api-Key=k1", "line 2")]
    [InlineData("Content-Type: text/plain", "", "line 1")]
    [InlineData(": secret", "", "line 1")]
    [InlineData("X-Api-Key: sécret", "", "line 1")]   // the HTTP client would reject this value
    [InlineData("\uFEFFX-Api-Key: k1", "X-Api-Key=k1", null)]
    [InlineData(null, "", "does not exist")]
    public async Task Source_headers_file_is_parsed_and_an_invalid_line_is_reported_without_its_content(
        string? content, string expected, string? fault)
    {
        using TempDirectory temp = new();
        if (content is not null) await File.WriteAllTextAsync(temp["headers"], content, TestContext.Current.CancellationToken);
        SettingValues values = new();
        values.AddText("chains[0].sourceHeaders", temp["headers"], "test");

        IReadOnlyList<(string Name, string Value)> headers = new HeaderFile(values).Read(Settings.ChainSourceHeaders[0]);

        Assert.Equal(expected, string.Join(';', headers.Select(static h => $"{h.Name}={h.Value}")));
        Assert.Equal(fault is null ? 0 : 1, values.Problems.Count);
        if (fault is null) return;
        Assert.Contains(fault, values.Problems[0].Text, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", values.Problems[0].Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Headers_file_with_several_servers_sends_each_only_its_own_headers()
    {
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(
            temp["headers"],
            "https://a.example/v1\nX-Api-Key: k1\n\nwss://b.example:8443\nAuthorization: Bearer k2\nX-More: k3\n",
            TestContext.Current.CancellationToken);
        SettingValues values = new();
        values.AddText("fetch.headers", temp["headers"], "test");

        ServerHeaders headers = new HeaderFile(values).ReadServers(Settings.FetchHeaders);

        Assert.Empty(values.Problems);
        Assert.Equal([("X-Api-Key", "k1")], headers.For(new Uri("wss://a.example/v2")));
        Assert.Equal([("Authorization", "Bearer k2"), ("X-More", "k3")], headers.For(new Uri("https://b.example:8443/")));
        Assert.Empty(headers.For(new Uri("https://b.example/")));
        Assert.Empty(headers.For(new Uri("http://a.example:443/")));   // a key is never sent over plain HTTP
    }

    [Fact]
    public async Task Header_without_a_server_URL_is_rejected()
    {
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["headers"], "X-Api-Key: secret", TestContext.Current.CancellationToken);
        SettingValues values = new();
        values.AddText("fetch.headers", temp["headers"], "test");
        new HeaderFile(values).ReadServers(Settings.FetchHeaders);
        string text = Assert.Single(values.Problems).Text;
        Assert.Contains("put the URL of the server on a line above it", text, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"prod\"\n  \n", "prod")]
    [InlineData("\"prod\"", "prod")]       // docker run --env-file passes the quotes through
    [InlineData("'prod'", "prod")]
    [InlineData("prod\r", "prod")]         // a Windows line ending
    [InlineData("\"a\" b \"c\"", "\"a\" b \"c\"")]
    [InlineData("\"", "\"")]
    public void Environment_variable_is_stripped_of_enclosing_quotes_and_a_trailing_CR(string given, string expected)
    {
        SettingValues values = new();
        values.AddEnvironment(new Dictionary<string, string> { ["OPSYNC_CLUSTER_ID"] = given, ["OPSYNC_P2P_KEY"] = given });
        Assert.Equal((expected, expected), (values.Get(Settings.ClusterId), values.Get(Settings.P2pKey)));
    }

    /// <summary>Compose files pass unset variables as empty strings.</summary>
    [Fact]
    public void Empty_variable_is_treated_as_unset()
    {
        SettingValues values = new();
        values.AddText("postgres", "Host=db", "opsync.json");
        values.AddEnvironment(new Dictionary<string, string>
        {
            ["OPSYNC_POSTGRES"] = "",
            ["OPSYNC_P2P_KEY"] = "\"\"",
            ["OPSYNC_LOG_JSON"] = "",
            ["OPSYNC_MEMORY_BUDGET_MIB"] = "",
        });
        values.AddText("otlp.endpoint", "", "--otlp-endpoint");
        Assert.Equal(
            ("Host=db", false, false),
            (values.Get(Settings.Postgres), values.Has(Settings.P2pKey), values.Has(Settings.OtlpEndpoint)));
        Assert.Empty(values.Problems);
        Assert.Empty(values.Warnings);
    }

    [Theory]
    [InlineData("http://127.0.0.1:8545", false)]
    [InlineData("ws://[::1]:8546", false)]
    [InlineData("http://10.1.2.3:8551", false)]
    [InlineData("http://localhost:8545", false)]
    [InlineData("http://op-reth:8545", false)]
    [InlineData("http://node.opsync.svc.cluster.local:8545", false)]
    [InlineData("http://203.0.113.7:8545", true)]
    [InlineData("https://provider.example/v1", true)]
    public void Environment_proxy_is_used_only_for_public_addresses(string url, bool isProxied)
    {
        Uri proxy = new("http://192.0.2.1:3128");
        Assert.Equal(isProxied ? proxy : null, new InternetOnlyProxy(new WebProxy(proxy)).GetProxy(new Uri(url)));
    }

    [Fact]
    public void Flag_overrides_a_variable_and_a_misspelled_variable_or_invalid_value_is_reported()
    {
        SettingValues values = new();
        values.AddEnvironment(new Dictionary<string, string>
        {
            ["OPSYNC_CHAINS_1_PEERS"] = "a, b",
            ["OPSYNC_LOG_JSON"] = "true",
            ["OPSYNC_HTTP_OPENREAD"] = "true",
            ["OPSYNC_SERVICE_HOST"] = "10.0.0.1",
            ["OPSYNC_TOKEN"] = "x",
        });
        values.AddText("log.json", "false", "--log-json");
        values.AddText("http.openRead", "yes", "--http-open-read");

        Assert.Equal(["a", "b"], values.Get(Settings.ChainPeers[1]));
        Assert.Equal([1], values.Entries("chains"));
        Assert.False(values.Get(Settings.LogJson));
        Assert.Contains("Did you mean 'OPSYNC_HTTP_OPEN_READ'?", Assert.Single(values.Warnings).Text, StringComparison.Ordinal);
        Assert.Equal("http.openRead", Assert.Single(values.Problems).Path);
    }
}
