using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.K8s.Settings;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>The chart's cluster. The scenario cluster-changes covers what depends on the live objects.</summary>
public sealed class ChartClusterTests
{
    private const string Trial = "cluster cluster.postgres.trial.enabled=true";
    private const string UpgradeCheck = Chart.FullCluster + "task=\"upgrade-check\"";

    [Theory]
    [InlineData("cluster sole-driver monitoring", "opsync-silo", "identity derived from cluster.secret")]
    [InlineData("cluster sole-driver monitoring", "opsync-gateway", "2 tokens")]
    [InlineData(Trial + " cluster.previousSecret.key=\"old\"", "opsync-silo", "silo 'opsync-silo-0' at 10.1.2.3, ")]
    public async Task Member_passes_the_config_check_and_declares_its_ports(string values, string name, string expected)
    {
        Manifest workload = Chart.Workload(values, name);
        JsonObject container = workload.Containers.Single();

        string output = await ConfigCheck.RunAsync(
            [.. container["args"]!.AsArray().Select(static a => $"{a}")], SettingsTests.Variables(container),
            Chart.ConfigOf(Chart.Render(values)).ToJsonString(), SettingsTests.SecretFiles(workload, container));

        Assert.Contains(expected, output, StringComparison.Ordinal);

        // Used only for Base chains. Its default is the libp2p port plus 1.
        IEnumerable<JsonObject> ports = Manifest.Items(container["ports"]).Where(static p => $"{p["name"]}" != "discovery-base");
        Assert.Equal(ports.Select(static p => (long)p["containerPort"]!).ToHashSet(), ConfigCheck.Ports(output));
    }

    [Theory]
    [InlineData("cluster", 2, 2)]
    [InlineData("cluster cluster.silos=5 cluster.gateways=0", 5, 0)]
    public void Counts_default_to_two(string values, long silos, long gateways)
    {
        Assert.Equal(silos, (long)Chart.Workload(values, "opsync-silo").Node["spec"]!["replicas"]!);
        Assert.Equal(gateways, (long)Chart.Workload(values, "opsync-gateway").Node["spec"]!["replicas"]!);
    }

    /// <summary>Helm cannot roll back a number that the autoscaler has changed, and one that it gives up becomes 1.</summary>
    [Fact]
    public void Autoscaler_has_its_own_Deployment_and_changes_no_other_object()
    {
        const string values = "cluster cluster.autoscaler.enabled=true";
        IReadOnlyList<Manifest> objects = Chart.Render(values);
        JsonNode autoscaler = objects.Single(static o => o.Kind == "HorizontalPodAutoscaler").Node["spec"]!;
        Manifest scaled = Chart.Workload(values, $"{autoscaler["scaleTargetRef"]!["name"]}");

        Assert.Null(scaled.Node["spec"]!["replicas"]);
        Assert.False(Selectors.Matches(Chart.Workload(values, "opsync-gateway").Node["spec"]!["selector"], scaled.PodLabels));
        Assert.True(Selectors.Matches(
            objects.Single(static o => o.ToString() == "Service opsync").Node["spec"]!["selector"], scaled.PodLabels));
        Assert.Empty(Chart.Render("cluster").Select(TextOf).Except(objects.Select(TextOf)));

        static string TextOf(Manifest o) => o.Node.ToJsonString();
    }

    /// <summary>PostgreSQL reserves 3 of its 100 connections. The other numbers are those of docs/guide/cluster.md.</summary>
    [Fact]
    public void Production_example_fits_the_default_connection_limit_during_a_rolling_update()
    {
        IReadOnlyList<Manifest> objects = Chart.Render("production");
        long silos = (long)Chart.Workload("production", "opsync-silo").Node["spec"]!["replicas"]!;
        long autoscaled = (long)objects.Single(static o => o.Kind == "HorizontalPodAutoscaler").Node["spec"]!["maxReplicas"]!;
        long gateways = objects.Where(static o => o.Kind == "Deployment").Select(static o => o.Node["spec"]!)
            .Sum(s => ((long?)s["replicas"] ?? autoscaled) + (long)s["strategy"]!["rollingUpdate"]!["maxSurge"]!);

        Assert.InRange((12 * silos) + (11 * gateways), 1, 97);
    }

    [Fact]
    public void No_page_scales_the_members_with_kubectl() => Assert.All(
        Directory.GetFiles(RepositoryRoot.Combine("docs"), "*.md", SearchOption.AllDirectories).Append(Chart.PathOf("README.md")),
        static page => Assert.DoesNotMatch(@"kubectl[^`\n]* scale [^`\n]*/opsync", File.ReadAllText(page)));

    [Theory]
    [InlineData("cluster", true)]
    [InlineData("cluster cluster.tls.secretName=\"tls\"", false)]
    [InlineData("""cluster config.cluster.tls={"certificate":"a","key":"b","ca":"c"}""", false)]
    public void Gateways_get_the_cluster_secret_unless_they_have_a_certificate(string values, bool expected)
    {
        Assert.Equal(expected, VariablesOf(values, "opsync-gateway").ContainsKey("OPSYNC_CLUSTER_SECRET"));
        Assert.Contains("OPSYNC_CLUSTER_SECRET", VariablesOf(values, "opsync-silo").Keys);
    }

    [Theory]
    [InlineData("op-reth-jwt")]
    [InlineData("OPSYNC_CLUSTER_PREVIOUS_SECRET")]
    [InlineData("OPSYNC_P2P_KEY_DIR")]
    [InlineData("\"keys\"")]
    public void Only_silos_get_the_Engine_API_secret_the_previous_secret_and_the_key_files(string text)
    {
        Assert.Contains(text, $"{Chart.Workload(Chart.FullCluster, "opsync-silo").Pod}", StringComparison.Ordinal);
        Assert.DoesNotContain(text, $"{Chart.Workload(Chart.FullCluster, "opsync-gateway").Pod}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("cluster")]
    [InlineData("cloudnative-pg")]
    [InlineData("production")]
    public void Example_keeps_the_cluster_secret_out_of_the_Secret_of_the_token(string example)
    {
        JsonObject values = Yaml.Read(File.ReadAllText(Chart.PathOf("examples", $"{example}.yaml")), example);

        Assert.NotEqual($"{values["cluster"]!["secretName"]}", $"{values["tokens"]!["operator"]!["secretName"]}");
    }

    [Fact]
    public void Trial_database_names_its_TLS_mode() =>
        Assert.EndsWith(";SSL Mode=Disable", VariablesOf(Trial, "opsync-gateway")["OPSYNC_POSTGRES"], StringComparison.Ordinal);

    [Theory]
    [InlineData("opsync-silo")]
    [InlineData("opsync-gateway")]
    public void CloudNativePG_example_mounts_the_certificate_of_the_CA_but_not_its_key(string name)
    {
        Manifest workload = Chart.Workload("cloudnative-pg", name);
        JsonNode? secret = workload.Volumes.Select(static v => v["secret"])
            .Single(static s => $"{s?["secretName"]}" == "opsync-db-ca");

        Assert.Equal("ca.crt", $"{Assert.Single(Manifest.Items(secret!["items"]))["key"]}");
        Assert.Contains(
            VariablesOf("cloudnative-pg", name)["PGSSLROOTCERT"],
            SettingsTests.SecretFiles(workload, workload.Containers.Single()).Keys);
    }

    [Theory]
    [InlineData("silo")]
    [InlineData("gateway")]
    public void Upgrade_check_gets_the_variables_and_mounts_of_its_role(string role)
    {
        JsonObject member = Chart.Workload(UpgradeCheck, $"opsync-{role}").Containers.Single();
        JsonObject check = Chart.Workload(UpgradeCheck, "opsync-task").Containers.Single(c => $"{c["name"]}" == $"task-{role}");

        Assert.Equal(
            $"upgrade-check --config /etc/opsync/opsync.json --role {role}",
            string.Join(' ', check["args"]!.AsArray().Select(static a => $"{a}")));
        Assert.Equal($"{member["volumeMounts"]}", $"{check["volumeMounts"]}");
        Assert.Equal(AfterPodName(member), AfterPodName(check));

        static IEnumerable<string> AfterPodName(JsonObject container) =>
            Manifest.Items(container["env"]).Skip(1).Select(static v => v.ToJsonString());
    }

    [Fact]
    public void Upgrade_check_has_its_own_configuration_and_can_reach_the_trial_database()
    {
        Manifest check = Chart.Workload(UpgradeCheck, "opsync-task");
        Manifest policy = Chart.Render(UpgradeCheck).Single(static o => o.ToString() == "NetworkPolicy opsync-task");

        Assert.Contains(check.Volumes, static v => $"{v["configMap"]?["name"]}" == "opsync-task");
        Assert.Contains(
            Manifest.Items(policy.Node["spec"]!["ingress"]![0]!["from"]),
            p => Selectors.Matches(p["podSelector"], check.PodLabels));
    }

    [Theory]
    [InlineData("opsync-silo", "requiredDuringSchedulingIgnoredDuringExecution")]
    [InlineData("opsync-gateway", "preferredDuringSchedulingIgnoredDuringExecution")]
    public void Production_example_spreads_members_over_nodes_and_zones_each_kind_with_its_own_account(string name, string rule)
    {
        Manifest workload = Chart.Workload("production", name);
        JsonObject spread = Assert.Single(Manifest.Items(workload.Pod!["topologySpreadConstraints"]));

        Assert.Equal(rule, Assert.Single(workload.Pod["affinity"]!["podAntiAffinity"]!.AsObject()).Key);
        Assert.Equal("topology.kubernetes.io/zone", $"{spread["topologyKey"]}");
        Assert.True(Selectors.Matches(spread["labelSelector"], workload.PodLabels));
        Assert.Equal(name, $"{workload.Pod["serviceAccountName"]}");
    }

    [Theory]
    [InlineData("orleans-silo", "silo")]
    [InlineData("orleans-gateway", "gateway silo")]
    [InlineData("postgres", "gateway silo")]
    public void Default_policy_admits_only_members_to_an_internal_port(string port, string components)
    {
        IReadOnlyList<Manifest> objects = Chart.Render(Trial);

        IEnumerable<string> admitted =
            from policy in objects
            where policy.Kind == "NetworkPolicy"
            from rule in Manifest.Items(policy.Node["spec"]!["ingress"])
            where Manifest.Items(rule["ports"]).Any(p => $"{p["port"]}" == port)
            from peer in rule["from"]!.AsArray()
            from pod in Selectors.Pods(objects)
            where Selectors.Matches(peer!["podSelector"], pod.Labels)
            select $"{pod.Labels["app.kubernetes.io/component"]}";

        Assert.Equal(components.Split(' '), admitted.Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Policy_can_be_turned_off() =>
        Assert.DoesNotContain(Chart.Render($"{Trial} networkPolicy.enabled=false"), static o => o.Kind == "NetworkPolicy");

    [Fact]
    public void Monitor_scrapes_the_silos_and_the_gateways_but_not_the_database()
    {
        IReadOnlyList<Manifest> objects = Chart.Render($"{Trial} monitoring");
        JsonNode spec = objects.Single(static o => o.Kind == "ServiceMonitor").Node["spec"]!;

        IEnumerable<string> targets =
            from service in objects
            where service.Kind == "Service"
                && Selectors.Matches(spec["selector"], service.Node["metadata"]!["labels"]!.AsObject())
            from endpoint in Manifest.Items(spec["endpoints"])
            where Manifest.Items(service.Node["spec"]!["ports"]).Any(p => $"{p["name"]}" == $"{endpoint["port"]}")
            select $"{service.Name} as {endpoint["relabelings"]?[0]?["replacement"] ?? service.Name}";

        Assert.Equal(["opsync as opsync", "opsync-silo as opsync"], targets.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("pair", "cluster=null")]
    [InlineData(
        "cluster",
        "cluster.autoscaler=null cluster.previousSecret=null cluster.identities=null cluster.postgres.ca=null "
            + "cluster.postgres.passwordKey=null")]
    public void Values_that_are_reused_from_a_chart_without_the_newer_sections_render_the_same(string values, string missing)
    {
        const string others = "service=null ingress=null peering=null serviceAccount=null networkPolicy.httpFrom=null task=null";

        Assert.Equal(
            Chart.Render(values).Select(static o => $"{o.Node}"),
            Chart.Render($"{values} {missing} {others}").Select(static o => $"{o.Node}"));
    }

    private static Dictionary<string, string> VariablesOf(string values, string name) =>
        SettingsTests.Variables(Chart.Workload(values, name).Containers.Single());
}
