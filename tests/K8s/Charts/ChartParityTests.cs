using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>The chart deploys what the Kustomize overlays do, so the tests of the overlays cover it too.</summary>
public sealed class ChartParityTests
{
    public static TheoryData<string, string> Deployments { get; } =
        new() { { "standalone", "networkPolicy.enabled=true" }, { "standalone-ha", "pair" } };

    [Theory]
    [MemberData(nameof(Deployments))]
    public void Probes_ports_and_security_settings_equal_those_of_the_overlay(string overlay, string values)
    {
        Manifest expected = Overlay.Render(overlay).Single(static o => o.Kind == "StatefulSet");
        Manifest actual = Chart.Render(values).Single(static o => o.Kind == "StatefulSet");
        JsonObject container = expected.Containers.Single();

        AssertEqual(expected.Node["spec"], actual.Node["spec"], "replicas", "podManagementPolicy", "minReadySeconds");
        AssertEqual(
            expected.Pod, actual.Pod,
            "securityContext", "automountServiceAccountToken", "enableServiceLinks", "terminationGracePeriodSeconds");
        AssertEqual(
            container, actual.Containers.Last(), "args", "ports", "startupProbe", "livenessProbe", "readinessProbe", "lifecycle");
        Assert.All(actual.Containers, c => AssertEqual(container, c, "image", "securityContext", "resources"));
        Assert.Equal(expected.Pod!.ContainsKey("affinity"), actual.Pod!.ContainsKey("affinity"));
    }

    [Theory]
    [MemberData(nameof(Deployments))]
    public void Services_policy_and_budget_equal_those_of_the_overlay_and_select_the_same_pods(string overlay, string values)
    {
        IReadOnlyList<Manifest> expected = Overlay.Render(overlay), actual = Chart.Render(values);
        string[] kinds = ["Service", "NetworkPolicy", "PodDisruptionBudget"];
        Manifest[] selecting = [.. expected.Where(o => kinds.Contains(o.Kind) && o.Name != "replicas")];

        Assert.NotEmpty(selecting);
        Assert.All(selecting, o =>
        {
            JsonObject spec = o.Node["spec"]!.AsObject();
            JsonNode other = actual.Single(a => a.ToString() == o.ToString()).Node["spec"]!;
            AssertEqual(spec, other, [.. spec.Select(static f => f.Key).Except(["selector", "podSelector"])]);
            Assert.Equal(SelectedPods(expected, spec), SelectedPods(actual, other));
        });
    }

    [Theory]
    [InlineData("StatefulSet opsync-silo", "PodDisruptionBudget opsync-silo")]
    [InlineData("Deployment opsync-gateway", "PodDisruptionBudget opsync-gateway")]
    public void Cluster_has_the_probes_ports_and_budgets_of_the_overlay(string workload, string budget)
    {
        IReadOnlyList<Manifest> overlay = Overlay.Render("prod"), chart = Chart.Render("cluster");
        Manifest expected = Find(overlay, workload), actual = Find(chart, workload);

        AssertEqual(expected.Node["spec"], actual.Node["spec"], "minReadySeconds");
        AssertEqual(expected.Pod, actual.Pod, "automountServiceAccountToken", "terminationGracePeriodSeconds");
        AssertEqual(
            expected.Containers.Single(), actual.Containers.Single(),
            "image", "args", "ports", "livenessProbe", "readinessProbe", "lifecycle", "securityContext");
        AssertEqual(
            Find(overlay, budget).Node["spec"], Find(chart, budget).Node["spec"], "maxUnavailable", "unhealthyPodEvictionPolicy");

        static Manifest Find(IReadOnlyList<Manifest> objects, string name) => objects.Single(o => o.ToString() == name);
    }

    [Fact]
    public void Sidecar_example_has_the_probe_and_security_settings_of_the_component()
    {
        string text = File.ReadAllText(Chart.PathOf("examples", "replicas", "sidecar.yaml"));
        JsonNode example = Yaml.Read(text, "sidecar.yaml")["extraContainers"]![0]!;
        JsonObject component = Overlay.Render(Overlay.Replicas).SelectMany(static o => o.Containers).Last();

        AssertEqual(component, example, "name", "volumeMounts", "readinessProbe", "securityContext", "resources");
        AssertEqual(Overlay.Render("standalone").SelectMany(static o => o.Containers).Single(), example, "image");
    }

    private static IEnumerable<string> SelectedPods(IReadOnlyList<Manifest> objects, JsonNode spec) =>
        from pod in Selectors.Pods(objects)
        where Selectors.Matches(spec["selector"] ?? spec["podSelector"], pod.Labels)
        select $"{pod.Labels[Selectors.PodNameLabel]}";

    private static void AssertEqual(JsonNode? expected, JsonNode? actual, params string[] fields) => Assert.All(fields, field =>
    {
        Assert.NotNull(expected![field]);
        Assert.True(JsonNode.DeepEquals(expected[field], actual![field]), $"{field}: {expected[field]} and {actual[field]}");
    });
}
