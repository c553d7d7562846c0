using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Hosting.Configuration;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Configuration;

/// <summary>Configuration files as operators write them.</summary>
public sealed class ConfigFileTests : IDisposable
{
    private const string Chain = """ "chains": [ { "network": "op-mainnet" } ] """;
    private const string Hex = "4f1c0d0b0a0908070605040302010f0e1112131415161718191a1b1c1d1e1f20";

    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData(""" "nodes": [ { "engine": "http://a", "jwtSecret": "SECRET" } ] """, Hex, "nodes[0].jwtSecret")]
    [InlineData(""" "nodes": [ { "engine": "http://a", "jwtSecret": "0xSECRET" } ] """, Hex, "nodes[0].jwtSecret")]
    [InlineData(""" "pair": { "url": "http://a", "token": "opsync_SECRET" } """, "Zm9v-YmFy_Zm9vYmFy", "pair.token")]
    [InlineData(""" "http": { "tokens": [ { "hashFile": "SECRET", "scopes": "read" } ] } """, Hex, "http.tokens[0].hashFile")]
    [InlineData(""" "http": { "jwtSecret": "SECRET" } """, Hex, "http.jwtSecret")]
    [InlineData(""" "fetch": { "headers": "X-Api-Key: SECRET" } """, "k1k2", "fetch.headers")]
    public void Secret_given_instead_of_a_file_path_is_reported_without_printing_the_secret(
        string json, string secret, string path)
    {
        ServiceConfig? config = Parse(
            $"{{ {Chain}, {json.Replace("SECRET", secret, StringComparison.Ordinal)} }}", out SettingValues values);

        ConfigProblem problem = Assert.Single(values.Problems.Concat(values.Warnings));
        Assert.Equal(path, problem.Path);
        Assert.Contains("path of a file", problem.Text, StringComparison.Ordinal);
        string? setupProblem = config?.Nodes.Values.FirstOrDefault()?.SetupProblem;
        Assert.DoesNotContain(secret, $"{problem} {setupProblem}", StringComparison.Ordinal);
    }

    [Fact]
    public void Variables_in_the_file_are_expanded()
    {
        Environment.SetEnvironmentVariable("CONFIG_FILE_TESTS_KEY", "k1");
        ServiceConfig config = Parse("""
            { "dataDir": "d-${CONFIG_FILE_TESTS_KEY}", "alerts": { "webhook": "http://h/${CONFIG_FILE_TESTS_KEY}" },
              "cluster": { "secret": "a$${CONFIG_FILE_TESTS_KEY}$b" },
              "chains": [ { "network": "op-mainnet", "source": [ "http://127.0.0.1/${CONFIG_FILE_TESTS_KEY}" ] } ] }
            """, out SettingValues values)!;

        Assert.Equal(
            (_temp["d-k1"], "http://h/k1", "http://127.0.0.1/k1", "a${CONFIG_FILE_TESTS_KEY}$b"),
            (config.DataDir, $"{config.Silo.Webhooks.Urls[0]}", $"{config.Chains[0].Gateway.Sources[0].Url}",
                values.Get(Settings.ClusterSecret)));
    }

    [Theory]
    [InlineData("""{ "chains": [ { "source": "VALUE" } ] }""", "chains[0].source", "http://u:pa${hidden}word@127.0.0.1")]
    [InlineData("""{ "postgres": "VALUE" }""", "postgres", "Host=127.0.0.1;Password=pa${hidden}word")]
    [InlineData("""{ "postgres": "VALUE" }""", "postgres", "Host=127.0.0.1; pwd = 'a;${hidden}'")]
    [InlineData("""{ "cluster": { "secret": "VALUE" } }""", "cluster.secret", "pa${hidden}word")]
    public void Unset_variable_among_other_text_of_a_password_is_an_error_and_is_not_printed(
        string json, string path, string value)
    {
        File.WriteAllText(_temp["opsync.json"], json.Replace("VALUE", value, StringComparison.Ordinal));
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);

        ConfigProblem problem = Assert.Single(values.Problems);
        Assert.Equal(path, problem.Path);
        Assert.Contains("is not set", problem.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", problem.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "chains": [ { "source": "VALUE" } ] }""", "http://user:${UNSET}@127.0.0.1")]
    [InlineData("""{ "chains": [ { "source": "VALUE" } ] }""", "http://${UNSET}:word@127.0.0.1")]
    [InlineData("""{ "chains": [ { "source": "VALUE" } ] }""", "http://${UNSET}@127.0.0.1")]
    [InlineData("""{ "postgres": "VALUE" }""", "${UNSET}")]
    [InlineData("""{ "postgres": "VALUE" }""", "Host=db-${UNSET};Password=word")]
    [InlineData("""{ "postgres": "VALUE" }""", "host=127.0.0.1 password=${UNSET} dbname=opsync")]
    [InlineData("""{ "postgres": "VALUE" }""", "password=word host=db-${UNSET}")]
    [InlineData("""{ "postgres": "VALUE" }""", "Password= ${UNSET} ;Host=127.0.0.1")]
    [InlineData("""{ "postgres": "VALUE" }""", "Password='${UNSET}';Host=127.0.0.1")]
    [InlineData("""{ "cluster": { "secret": "VALUE" } }""", "${UNSET}")]
    [InlineData("""{ "cluster": { "secret": "VALUE" } }""", "${PATH}${UNSET}")]
    public void Unset_variable_in_a_secret_setting_is_an_error_that_names_it(string json, string value)
    {
        File.WriteAllText(_temp["opsync.json"], json.Replace("VALUE", value, StringComparison.Ordinal));
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);

        Assert.Contains("UNSET is not set", Assert.Single(values.Problems).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Silo_without_the_file_of_its_source_headers_is_rejected()
    {
        const string json = $$"""
            { "postgres": "Host=db", "cluster": { "secret": "{{ClusterSecrets.First}}" },
              "chains": [ { "network": "op-mainnet", "source": "http://127.0.0.1:1", "sourceHeaders": "missing" } ] }
            """;

        Assert.Null(Parse(json, out SettingValues values, Role.Silo));
        Assert.Equal("chains[0].sourceHeaders", Assert.Single(values.Problems).Path);
    }

    [Theory]
    [InlineData("""{ "dataDir": "${CONFIG_FILE_TESTS_EMPTY}" }""", "dataDir")]
    [InlineData("""{ "http": { "jwtSecret": "${CONFIG_FILE_TESTS_EMPTY}" }, """ + Chain + "}", "http.jwtSecret")]
    public void Data_directory_or_gateway_secret_from_an_empty_variable_is_an_error(string text, string path)
    {
        Environment.SetEnvironmentVariable("CONFIG_FILE_TESTS_EMPTY", "");

        Assert.Null(Parse(text, out SettingValues values));

        Assert.Equal(path, Assert.Single(values.Problems).Path);
        Assert.Contains("is empty", values.Problems[0].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Tilde_is_the_home_directory() => Assert.Equal(
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), "opsync"),
        Parse($$"""{ "dataDir": "~/opsync", {{Chain}} }""", out _)!.DataDir);

    [Theory]
    [InlineData("~/opsync")]
    [InlineData("${CONFIG_FILE_TESTS_UNSET}/opsync")]
    public void Tilde_or_unset_variable_in_dataDir_is_not_expanded_if_that_literal_directory_exists(string name)
    {
        Directory.CreateDirectory(_temp[name]);

        Assert.Equal(_temp[name], Parse($$"""{ "dataDir": "{{name}}", {{Chain}} }""", out _)!.DataDir);
    }

    [Theory]
    [InlineData("\"720h\"", "30d")]
    [InlineData("\"25h\"", "2d")]
    [InlineData("\"50Gi\"", "50GiB")]
    [InlineData("1.296e+06", "1296000")]
    public void Retention_accepts_hours_Gi_units_and_exponent_notation(string keep, string expected) => Assert.Equal(
        expected,
        Parse($$"""{ "chains": [ { "network": "op-mainnet", "keep": {{keep}} } ] }""", out _)?.Chains[0].Keep.ToString());

    [Theory]
    [InlineData("info", LogLevel.Information)]
    [InlineData("WARN", LogLevel.Warning)]
    public void Log_level_accepts_short_names(string name, LogLevel expected) =>
        Assert.Equal(expected, Parse($$"""{ "log": { "level": "{{name}}" }, {{Chain}} }""", out _)?.LogLevel);

    [Fact]
    public void Schema_key_is_accepted() => Assert.NotNull(Parse($$"""{ "$schema": "opsync.schema.json", {{Chain}} }""", out _));

    [Fact]
    public void Listen_address_without_a_host_means_all_interfaces() => Assert.Equal(
        new IPEndPoint(IPAddress.Any, 8645),
        Parse($$"""{ "http": { "listen": ":8645", "tokens": [ { "hash": "{{Hex}}", "scopes": "read" } ] }, {{Chain}} }""", out _)
            ?.Gateway!.Listen[0]);

    [Fact]
    public void Rollup_file_may_be_a_saved_rpc_response()
    {
        File.WriteAllText(
            _temp["r.json"], $$"""{ "jsonrpc": "2.0", "id": 1, "result": {{File.ReadAllText(DevnetBlocks.Rollup)}} }""");

        Assert.Equal(RollupFile.Read(DevnetBlocks.Rollup).Json.ToArray(), RollupFile.Read(_temp["r.json"]).Json.ToArray());
    }

    [Theory]
    [InlineData("# ours\nchains:\n  - network: op-mainnet", "must be JSON")]
    [InlineData("nodes:\n  - jwtSecret: hidden", "must be JSON")]
    [InlineData("[http]\nopenRead = true", "must be JSON")]
    [InlineData("{ \"dataDir\": \"d\"\n \"postgres\": \"hidden\" }", "line 2: missing comma")]
    [InlineData("{ \"nodes\": [ {} {} ] }", "line 1: missing comma")]
    [InlineData("{ \"postgres\": token-hidden }", "line 1: text must be in double quotes")]
    [InlineData("{ \"chains\": [ { \"network\": \"op-mainnet\", \"l1\": \"http://hidden/${CONFIG_FILE_TESTS_UNSET}\" } ] }",
        "CONFIG_FILE_TESTS_UNSET is not set")]
    public void Invalid_file_is_explained_without_quoting_its_values(string text, string expected)
    {
        Assert.Null(Parse(text, out SettingValues values));

        string error = Assert.Single(values.FormatErrors());
        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($$"""{ "nodes": [ { "engine": "http://a", "jwtSecret": "" } ], {{Chain}} }""", "nodes[0].jwtSecret")]
    [InlineData("""{ "chains": [ { "network": "op-mainnet", "source": "" } ] }""", "chains[0].source")]
    [InlineData("""{ "chains": [ { "network": "op-mainnet", "source": [ "http://a.invalid", "" ] } ] }""", "chains[0].source")]
    [InlineData("""{ "chains": [ { "network": "op-mainnet", "keep": "" } ] }""", "chains[0].keep")]
    [InlineData("""{ "nodes": {}, """ + Chain + "}", "nodes")]
    [InlineData("""{ "alerts": { "page": "http://a/${CONFIG_FILE_TESTS_EMPTY}" }, """ + Chain + "}", "alerts.page")]
    public void Probably_unintended_value_is_accepted_with_a_warning(string text, string path)
    {
        Environment.SetEnvironmentVariable("CONFIG_FILE_TESTS_EMPTY", "");

        Assert.NotNull(Parse(text, out SettingValues values));

        Assert.Equal(path, Assert.Single(values.Warnings).Path);
    }

    private ServiceConfig? Parse(string text, out SettingValues values, Role role = Role.Up)
    {
        File.WriteAllText(_temp["opsync.json"], text);
        values = new SettingValues();
        values.AddFile(_temp["opsync.json"]);
        return new ServiceConfigParser(values, role).Parse();
    }
}
