using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.K8s.Settings;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>Which values the chart accepts, and which configuration they produce.</summary>
public sealed class ChartValuesTests
{
    [Theory]
    [MemberData(nameof(Chart.Examples), MemberType = typeof(Chart))]
    public void Example_passes_lint_and_renders_deterministically_without_a_Secret(string example)
    {
        (int exitCode, string output, _) = Chart.Helm("lint", example);

        Assert.True(exitCode == 0, output);
        Assert.Equal(Chart.Helm("template", example).Output, Chart.Helm("template", example).Output);
        Assert.DoesNotContain(Chart.Render(example), static o => o.Kind is "Secret" or "Namespace");
    }

    [Theory]
    [InlineData("observe", "'op-reth-N': observed execution client at http://op-reth-headless:8545")]
    [InlineData("fallback", "'op-reth-N': execution client at http://op-reth-headless:8551")]
    [InlineData("canary", "'op-reth-2': execution client at http://op-reth-headless:8551")]
    [InlineData("sole-driver pair monitoring", "3 tokens")]
    public async Task Examples_pass_the_config_check_without_a_warning(string examples, string expected)
    {
        IReadOnlyList<Manifest> objects = Chart.Render(examples);
        Manifest workload = objects.Single(static o => o.Kind == "StatefulSet");
        JsonObject container = workload.Containers.Last();

        string output = await ConfigCheck.RunAsync(
            [.. container["args"]!.AsArray().Select(static a => $"{a}")], new() { ["POD_NAME"] = "opsync-0" },
            Chart.ConfigOf(objects).ToJsonString(), SettingsTests.SecretFiles(workload, container));

        Assert.Contains(expected, output, StringComparison.Ordinal);
        HashSet<long> ports = [.. Manifest.Items(container["ports"]).Select(static p => (long)p["containerPort"]!)];
        Assert.Equal(ports, ConfigCheck.Ports(output));
    }

    [Theory]
    [InlineData("fleet.driver=\"sole\"", "driver")]
    [InlineData("fleet.drivr=\"any\"", "drivr")]
    [InlineData("fleet.driver=\"any\"", "Set fleet.jwt.secretName")]
    [InlineData("fleet.service=\"\"", "without fleet.service")]
    [InlineData("canary fleet.statefulSet=\"\"", "Set fleet.statefulSet")]
    [InlineData("canary fleet.canary.pods=[\"reth-0\"]", "'reth-0' is not a pod")]
    [InlineData("image.repository=\"\"", "repository")]
    [InlineData("tokens.operator.secretName=\"\"", "secretName")]
    [InlineData("tokens.reader.secretName=\"opsync-operator\"", "Give each its own token")]
    [InlineData("tokens.reader.hash=\"secret\"", "hash")]
    [InlineData($"reader-token tokens.reader.hash={ChartCredentialTests.Hash}", "both hash and secretName")]
    [InlineData("config.chains=[]", "chains")]
    [InlineData("config.chains=[{\"network\":\"op-mainnet\",\"sorce\":\"http://a\"}]", "sorce")]
    [InlineData("config.chains=[{\"network\":\"op-mainnet\"},{\"network\":\"base-mainnet\"}]", "Set fleet.settings.chain")]
    [InlineData("config.memoryBudgetMib=1", "memoryBudgetMib")]
    [InlineData("config.dataDir=\"/tmp\"", "dataDir")]
    [InlineData("config.http.listen=[\"127.0.0.1:8645\"]", "listen")]
    [InlineData("extraEnv=[{\"name\":\"OPSYNC_NODES_0_DRIVER\",\"value\":\"opsync\"}]", "extraEnv")]
    [InlineData("pair.enabled=true", "Set pair.secretName")]
    [InlineData("pair config.pair.url=\"http://a\"", "Remove config.pair")]
    [InlineData("cluster pair", "either a pair or a cluster")]
    [InlineData("cluster cluster.secretName=\"\"", "Set cluster.secretName")]
    [InlineData("cluster cluster.silos=-1", "silos")]
    [InlineData("cluster config.postgres=\"Host=db\"", "config.postgres is for one instance")]
    [InlineData("cluster config.cluster.siloName=\"silo\"", "sets config.cluster.siloName")]
    [InlineData("cluster config.p2p.key=\"/key\"", "one identity")]
    [InlineData("cloudnative-pg cluster.postgres.trial.enabled=true", "both a trial database and secretName")]
    [InlineData("cluster config.cluster.previousSecret=\"x\"", "previousSecret")]
    [InlineData("cluster cluster.previousSecret.secretName=\"old\"", "Set cluster.previousSecret.key")]
    [InlineData("cluster cluster.identities.secretName=\"keys\" config.p2p.keyDir=\"/keys\"", "sets config.p2p.keyDir")]
    [InlineData("cluster peering.enabled=true", "Set cluster.silos")]
    [InlineData("production cluster.gateways=4", "includes the 4 fixed gateways")]
    [InlineData("production affinity.podAffinity={}", "cluster.separateNodes")]
    [InlineData("ingress.enabled=true", "Set ingress.hosts")]
    [InlineData("task=\"upgrade-check\"", "task is for a cluster")]
    [InlineData("image.repository=\"opsync:1\" image.tag=\"2\"", "already has a tag")]
    [InlineData("cluster.secretName=\"opsync\"", "without cluster.enabled")]
    [InlineData("monitoring.serviceMonitor.enabled=true", "Set tokens.reader.secretName")]
    [InlineData("monitoring.rules.enabled=true", "Set monitoring.serviceMonitor.enabled")]
    public void Invalid_value_is_rejected_before_anything_is_installed(string values, string expected)
    {
        (int exitCode, _, string error) = Chart.Helm("template", values);

        Assert.NotEqual(0, exitCode);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public void Kubernetes_before_1_34_is_refused() =>
        Assert.Contains("requires kubeVersion", Chart.Helm("template", "", "1.33.9").Error, StringComparison.Ordinal);

    [Theory]
    [InlineData("registry:5000/opsync", "1", "registry:5000/opsync:1")]
    [InlineData("registry:5000/opsync:2", "", "registry:5000/opsync:2")]
    [InlineData("opsync@sha256:ab", "", "opsync@sha256:ab")]
    public void Image_has_one_tag_or_digest(string repository, string tag, string expected)
    {
        Manifest workload = Chart.Workload($"image.repository=\"{repository}\" image.tag=\"{tag}\"", "opsync");

        Assert.Equal(expected, $"{workload.Containers.Single()["image"]}");
    }

    [Fact]
    public void Example_reads_the_signer_of_its_public_chain_from_L1() =>
        Assert.NotNull(Chart.ConfigOf(Chart.Render(""))["chains"]![0]!["l1"]);

    [Fact]
    public void Extra_objects_are_templates_only_as_strings()
    {
        IReadOnlyList<Manifest> objects = Chart.Render(
            """extraObjects=[{"kind":"A","metadata":{"name":"{{x}}"}},"{'kind':'B','metadata':{'name':'{{.Chart.Name}}'}}"]""");

        Assert.Equal(["A {{x}}", "B opsync"], objects.Where(static o => o.Kind is "A" or "B").Select(static o => $"{o}"));
    }

    [Fact]
    public void Upgrade_check_gets_the_files_of_the_service_and_is_not_selected_by_its_Service()
    {
        IReadOnlyList<Manifest> objects = Chart.Render(
            """fallback pair configFiles={"rollup.json":"{}"} extraVolumes=[{"name":"extra","emptyDir":{}}]""");
        Manifest check = objects.Single(static o => o.Kind == "Job");
        Manifest service = objects.Single(static o => o.Kind == "StatefulSet");

        Assert.Equal(FilesOf(service), FilesOf(check));
        Assert.False(Selectors.Matches(service.Node["spec"]!["selector"], check.PodLabels));

        IEnumerable<string> FilesOf(Manifest workload) =>
            from mount in Manifest.Items(workload.Containers.Single()["volumeMounts"])
            where $"{mount["name"]}" != "data"
            let volume = workload.Volumes.Single(v => $"{v["name"]}" == $"{mount["name"]}")
            let map = objects.SingleOrDefault(o => o.ToString() == $"ConfigMap {volume["configMap"]?["name"]}")
            select $"{mount} {map?.Node["data"] ?? volume}";
    }

    [Fact]
    public void Upgrade_check_can_be_skipped() =>
        Assert.DoesNotContain(Chart.Render("skipConfigCheck=true"), static o => o.Name == "opsync-check");

    [Fact]
    public void Config_passes_through_unchanged_and_before_the_entries_of_the_chart()
    {
        const string node = """{"driver":"observe","name":"archive","rpc":"http://archive:8545"}""";
        const string token = """{"hashFile":"ci.hash","name":"ci","scopes":["read"]}""";

        JsonNode config = Chart.ConfigOf(Chart.Render(
            $"sole-driver pair config.nodes=[{node}] config.http.tokens=[{token}] config.log.json=false config.observe=true"));

        Assert.Equal(node, config["nodes"]![0]!.ToJsonString());
        Assert.Equal(token, config["http"]!["tokens"]![0]!.ToJsonString());
        Assert.Equal(["ci", "operator", "pair"], Manifest.Items(config["http"]!["tokens"]).Select(static t => $"{t["name"]}"));
        Assert.False((bool)config["log"]!["json"]!);
        Assert.True((bool)config["observe"]!);
    }

    [Theory]
    [InlineData("sole-driver", false)]
    [InlineData("canary", false)]
    [InlineData("config.alerts.webhook=\"http://a\"", false)]
    [InlineData("config.chains=[{\"network\":\"op-mainnet\",\"source\":\"http://a\"}]", false)]
    [InlineData("config.chains=[{\"network\":\"base-mainnet\"}]", true)]
    [InlineData("config.memoryBudgetMib=256", true)]
    [InlineData("config.log.level=\"debug\"", true)]
    public void Pods_are_replaced_only_for_a_setting_that_needs_a_restart(string change, bool isReplaced)
    {
        Assert.Equal(isReplaced, TemplateOf("fallback") != TemplateOf($"fallback {change}"));

        static string TemplateOf(string values) =>
            Chart.Render(values).Single(static o => o.Kind == "StatefulSet").Node["spec"]!["template"]!.ToJsonString();
    }
}
