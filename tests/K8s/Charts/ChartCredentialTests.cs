using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.K8s.Settings;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>Tokens and the database password change without new pods. The scenario guide checks the kubelet's part.</summary>
public sealed class ChartCredentialTests
{
    internal const string Hash = "\"sha256:2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae\"";

    private const string Team = $$"""cluster tokens.team={"hash":{{Hash}},"scopes":["stream"]} """
        + """tokens.nodes={"name":"team","secretName":"opsync-tokens","key":"nodes","scopes":["read"]}""";

    [Theory]
    [InlineData("opsync-silo")]
    [InlineData("opsync-gateway")]
    public void Hash_and_key_of_the_shared_Secret_replace_no_pod(string name) =>
        Assert.Equal($"{Chart.Workload("cluster", name).Node}", $"{Chart.Workload(Team, name).Node}");

    [Fact]
    public void Null_removes_a_token() => Assert.Equal(
        Chart.ConfigOf(Chart.Render("cluster")).ToJsonString(),
        Chart.ConfigOf(Chart.Render($"{Team} tokens.team=null tokens.nodes=null")).ToJsonString());

    [Fact]
    public async Task Tokens_with_one_name_pass_the_config_check_and_the_shared_Secret_is_mounted_whole()
    {
        Manifest workload = Chart.Workload(Team, "opsync-gateway");
        JsonObject container = workload.Containers.Single();
        JsonObject volume = workload.Volumes.Single(static v => $"{v["secret"]?["secretName"]}" == "opsync-tokens");
        JsonObject mount = Manifest.Items(container["volumeMounts"]).Single(m => $"{m["name"]}" == $"{volume["name"]}");
        Dictionary<string, string> files = SettingsTests.SecretFiles(workload, container);
        files[$"{mount["mountPath"]}/nodes"] = "token-of-the-nodes";
        JsonNode config = Chart.ConfigOf(Chart.Render(Team));

        string output = await ConfigCheck.RunAsync(
            [.. container["args"]!.AsArray().Select(static a => $"{a}")], SettingsTests.Variables(container),
            config.ToJsonString(), files);

        Assert.Contains("3 tokens", output, StringComparison.Ordinal);
        Assert.Equal(["team", "operator", "team"], Manifest.Items(config["http"]!["tokens"]).Select(static t => $"{t["name"]}"));
        Assert.Null(volume["secret"]!["items"]);
    }

    /// <summary>A missing required source stops new pods, and keeps the old files of its whole volume in running ones.</summary>
    [Fact]
    public void Only_the_Secrets_of_the_pair_and_the_Engine_API_are_required()
    {
        IEnumerable<string> required =
            from volume in Chart.Workload("sole-driver pair monitoring", "opsync").Volumes
            from source in Manifest.Within(volume)
            let secret = source["secret"]
            where secret is not null && (bool?)secret["optional"] != true
            select $"{secret["name"] ?? secret["secretName"]}";

        Assert.Equal(["opsync-pair", "op-reth-jwt"], required);
    }

    [Fact]
    public void Test_pod_uses_the_operator_token_if_the_reader_is_only_a_hash()
    {
        Manifest pod = Chart.Render($"tokens.reader.hash={Hash}").Single(static o => o.Kind == "Pod");

        Assert.Contains("opsync-operator", $"{pod.Node}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cluster", "opsync database-password")]
    [InlineData("cloudnative-pg", "opsync-db-app password")]
    [InlineData("cluster cluster.postgres.trial.enabled=true", "opsync postgres-password")]
    public void Members_get_the_database_password_as_an_optional_Passfile(string values, string expected)
    {
        foreach (string name in (string[])["opsync-silo", "opsync-gateway"])
        {
            Manifest workload = Chart.Workload(values, name);
            JsonObject container = workload.Containers.Single();
            JsonNode secret = workload.Volumes.Single(static v => $"{v["name"]}" == "cluster-postgres-password")["secret"]!;

            Assert.Equal(expected, $"{secret["secretName"]} {secret["items"]![0]!["key"]}");
            Assert.True((bool)secret["optional"]!);
            Assert.Contains(
                SettingsTests.Variables(container)["PGPASSFILE"], SettingsTests.SecretFiles(workload, container).Keys);
        }
    }
}
