using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.K8s.Charts;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Checks that every reference in a rendered object resolves.</summary>
public sealed partial class ReferenceTests
{
    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Every_selector_matches_pods(string values)
    {
        IReadOnlyList<Manifest> objects = Chart.Render(values);
        IReadOnlyList<(JsonObject Labels, JsonObject Spec)> pods = Selectors.Pods(objects);
        (string Of, JsonNode? Selector)[] selectors =
        [
            .. objects.Where(o => o.Kind is "Service" or "PodDisruptionBudget")
                .Select(o => (o.ToString(), o.Node["spec"]!["selector"])),
            .. objects.Where(o => o.Kind == "NetworkPolicy").Select(o => (o.ToString(), o.Node["spec"]!["podSelector"])),
            .. objects.SelectMany(o => Manifest.Within(o.Node)
                .Where(n => n.ContainsKey("podSelector") || n.ContainsKey("labelSelector"))
                .Select(n => (o.ToString(), n["podSelector"] ?? n["labelSelector"]))),
        ];

        Assert.NotEmpty(selectors);
        Assert.All(selectors, s =>
            Assert.True(pods.Any(p => Selectors.Matches(s.Selector, p.Labels)), $"{s.Of} selects nothing with {s.Selector}"));
        Assert.All(
            objects.Where(o => o.Kind is "StatefulSet" or "Deployment"),
            o => Assert.True(Selectors.Matches(o.Node["spec"]!["selector"], o.PodLabels), $"{o} does not select its own pods"));
    }

    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Every_referenced_port_exists_on_the_selected_pods(string values)
    {
        IReadOnlyList<Manifest> objects = Chart.Render(values);
        IReadOnlyList<(JsonObject Labels, JsonObject Spec)> pods = Selectors.Pods(objects);
        foreach (Manifest service in objects.Where(o => o.Kind == "Service"))
        {
            JsonObject spec = service.Node["spec"]!.AsObject();
            foreach (JsonObject port in Manifest.Items(spec["ports"]))
            {
                Assert.All(
                    pods.Where(p => Selectors.Matches(spec["selector"], p.Labels)),
                    p => Assert.True(
                        Selectors.HasPort(p.Spec, port["targetPort"]),
                        $"{service} sends to {port["targetPort"]}, which a pod lacks"));
            }
        }

        foreach (Manifest policy in objects.Where(o => o.Kind == "NetworkPolicy"))
        {
            JsonObject spec = policy.Node["spec"]!.AsObject();
            string[] names =
                [.. Manifest.Within(spec["ingress"]).Where(n => n.ContainsKey("protocol")).Select(n => n["port"]!.ToString())];
            Assert.All(
                pods.Where(p => Selectors.Matches(spec["podSelector"], p.Labels)),
                p => Assert.All(
                    names, n => Assert.True(Selectors.HasPort(p.Spec, n), $"{policy} lets in {n}, which a pod lacks")));
        }

        foreach (JsonObject container in objects.SelectMany(o => o.Containers))
        {
            HashSet<string> own = [.. Manifest.Items(container["ports"]).Select(p => p["name"]!.ToString())];
            HashSet<string> probed =
            [
                .. Manifest.Within(container).Where(n => n.ContainsKey("httpGet")).Select(n => n["httpGet"]!["port"]!.ToString())
            ];
            Assert.Subset(own, probed);
        }
    }

    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Every_referenced_object_is_rendered(string values)
    {
        IReadOnlyList<Manifest> objects = Chart.Render(values);
        HashSet<string> there = [.. objects.Select(o => o.ToString())];
        HashSet<string> referred =
        [
            .. objects.SelectMany(o => o.Volumes).Where(v => v.ContainsKey("configMap"))
                .Select(v => $"ConfigMap {v["configMap"]!["name"]}"),
            .. objects.Select(o => o.Pod?["serviceAccountName"]).OfType<JsonNode>().Select(n => $"ServiceAccount {n}"),
            .. objects.Where(o => o.Kind == "StatefulSet").Select(o => $"Service {o.Node["spec"]!["serviceName"]}"),
            .. objects.Where(o => o.Kind == "HorizontalPodAutoscaler")
                .Select(o => o.Node["spec"]!["scaleTargetRef"]!).Select(r => $"{r["kind"]} {r["name"]}"),
            .. objects.SelectMany(o => Manifest.Within(o.Node)).Select(n => n["backend"]?["service"]).OfType<JsonNode>()
                .Select(s => $"Service {s["name"]}"),
        ];

        Assert.Subset(there, referred);
    }

    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Every_volume_is_mounted_and_every_mount_has_its_volume(string values)
    {
        foreach (Manifest workload in Chart.Render(values).Where(o => o.Pod is not null))
        {
            IEnumerable<string> volumes = workload.Volumes.Select(v => v["name"]!.ToString())
                .Concat(Manifest.Items(workload.Node["spec"]!["volumeClaimTemplates"])
                    .Select(c => c["metadata"]!["name"]!.ToString()));
            IEnumerable<string> mounts = workload.Containers.SelectMany(c => Manifest.Items(c["volumeMounts"]))
                .Select(m => m["name"]!.ToString());

            Assert.Equal(volumes.Order(StringComparer.Ordinal), mounts.Distinct().Order(StringComparer.Ordinal));
        }
    }

    [Theory]
    [MemberData(nameof(Chart.Deployments), MemberType = typeof(Chart))]
    public void Container_env_variables_are_unique_and_defined_before_they_are_referenced(string values)
    {
        foreach (JsonObject container in Chart.Render(values).SelectMany(o => o.Containers))
        {
            HashSet<string> known = [];
            foreach (JsonObject variable in Manifest.Items(container["env"]))
            {
                Assert.Subset(
                    known, Reference().Matches(variable["value"]?.ToString() ?? "").Select(m => m.Groups[1].Value).ToHashSet());
                Assert.True(known.Add(variable["name"]!.ToString()), $"{variable["name"]} is there twice");
            }
        }
    }

    [Theory]
    [InlineData("production", 3)]
    [InlineData("pair peering.enabled=true", 2)]
    public void Each_silo_or_instance_has_its_own_load_balancer(string values, int count)
    {
        IReadOnlyList<Manifest> objects = Chart.Render(values);
        Manifest[] balancers = [.. objects.Where(o => o.Kind == "Service" && $"{o.Node["spec"]!["type"]}" == "LoadBalancer")];
        JsonObject[] pods = [.. Selectors.Pods(objects).Select(p => p.Labels).Where(l => l.ContainsKey(Selectors.PodNameLabel))];

        Assert.Equal((count, count), (pods.Length, balancers.Length));
        Assert.All(pods, p => Assert.Single(balancers, b => Selectors.Matches(b.Node["spec"]!["selector"], p)));
    }

    [Fact]
    public void Replicas_are_found_through_a_headless_service_that_includes_unready_pods()
    {
        JsonObject node = Assert.Single(Manifest.Items(Chart.ConfigOf(Chart.Render("fallback"))["nodes"]));
        string name = $"Service {new Uri($"{node["engine"]}").Host}";
        JsonNode service = Kustomization.Render("k8s/replicas").Single(o => o.ToString() == name).Node["spec"]!;

        Assert.True((bool)node["eachAddress"]!);
        Assert.Equal("None", $"{service["clusterIP"]}");
        Assert.True((bool)service["publishNotReadyAddresses"]!);
    }

    [Fact]
    public void Pair_URL_of_each_HA_pod_names_a_service_that_selects_the_other_pod()
    {
        IReadOnlyList<Manifest> objects = Chart.Render("pair");
        string url = $"{Chart.ConfigOf(objects)["pair"]!["url"]}";
        string ReachedFrom(string pod)
        {
            string host = new Uri(url.Replace("${POD_NAME}", pod, StringComparison.Ordinal)).Host;
            JsonNode? selector = objects.Single(o => o.ToString() == $"Service {host}").Node["spec"]!["selector"];
            return $"{Selectors.Pods(objects).Single(p => Selectors.Matches(selector, p.Labels)).Labels[Selectors.PodNameLabel]}";
        }

        Assert.Equal(("opsync-1", "opsync-0"), (ReachedFrom("opsync-0"), ReachedFrom("opsync-1")));
    }

    [GeneratedRegex(@"\$\(([A-Z_0-9]+)\)")]
    private static partial Regex Reference();
}
