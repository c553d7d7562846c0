using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.K8s.Settings;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>The chart's cluster. The scenario cluster-changes covers what depends on the live objects.</summary>
public sealed class ChartClusterTests
{
    private const string Trial = "cluster cluster.postgres.trial.enabled=true";

    [Theory]
    [InlineData("opsync-silo", "identity derived from cluster.secret")]
    [InlineData("opsync-gateway", "2 tokens")]
    public async Task Member_passes_the_config_check_and_declares_its_ports(string name, string expected)
    {
        IReadOnlyList<Manifest> objects = Chart.Render("cluster sole-driver monitoring");
        Manifest workload = Workload(objects, name);
        JsonObject container = workload.Containers.Single();

        string output = await ConfigCheck.RunAsync(
            [.. container["args"]!.AsArray().Select(static a => $"{a}")], SettingsTests.Variables(container),
            Chart.ConfigOf(objects).ToJsonString(), SettingsTests.SecretFiles(workload, container));

        Assert.Contains(expected, output, StringComparison.Ordinal);
        Assert.Subset(
            Manifest.Items(container["ports"]).Select(static p => (long)p["containerPort"]!).ToHashSet(),
            ConfigCheck.Ports(output));
    }

    [Theory]
    [InlineData("", 2, 2)]
    [InlineData("cluster.silos=5 cluster.gateways=0", 5, 0)]
    public void Counts_default_to_two(string values, long silos, long gateways)
    {
        IReadOnlyList<Manifest> objects = Chart.Render($"cluster {values}");

        Assert.Equal(silos, (long)Workload(objects, "opsync-silo").Node["spec"]!["replicas"]!);
        Assert.Equal(gateways, (long)Workload(objects, "opsync-gateway").Node["spec"]!["replicas"]!);
    }

    [Fact]
    public void Gateways_get_neither_the_Engine_API_secret_nor_the_cluster_secret()
    {
        IReadOnlyList<Manifest> objects = Chart.Render("cluster fallback");

        Assert.All(["op-reth-jwt", "cluster-secret"], secret =>
        {
            Assert.Contains(secret, $"{Workload(objects, "opsync-silo").Pod}", StringComparison.Ordinal);
            Assert.DoesNotContain(secret, $"{Workload(objects, "opsync-gateway").Pod}", StringComparison.Ordinal);
        });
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

    [Fact]
    public void Values_that_are_reused_from_a_chart_without_a_cluster_section_still_render() =>
        Assert.Equal(Chart.Helm("template", "pair").Output, Chart.Helm("template", "pair cluster=null").Output);

    private static Manifest Workload(IReadOnlyList<Manifest> objects, string name) =>
        objects.Single(o => o.Pod is not null && o.Name == name);
}
