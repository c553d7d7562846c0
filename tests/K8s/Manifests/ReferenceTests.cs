using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Checks that every reference in a rendered object resolves.</summary>
public sealed partial class ReferenceTests
{
    [Theory]
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Every_selector_matches_pods(string overlay)
    {
        IReadOnlyList<Manifest> objects = Overlay.Render(overlay);
        IReadOnlyList<(JsonObject Labels, JsonObject Spec)> pods = Selectors.Pods(objects);
        (string Of, JsonNode? Selector)[] selectors =
        [
            // The replicas are the operator's pods, which no overlay deploys.
            .. objects.Where(o => o.Kind is "Service" or "PodDisruptionBudget" && o.Name != "replicas")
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
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Every_referenced_port_exists_on_the_selected_pods(string overlay)
    {
        IReadOnlyList<Manifest> objects = Overlay.Render(overlay);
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
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Every_referenced_object_is_rendered_and_every_referenced_secret_is_documented(string overlay)
    {
        IReadOnlyList<Manifest> objects = Overlay.Render(overlay);
        string page = File.ReadAllText(
            RepositoryRoot.Combine(
                "docs/reference", overlay.StartsWith("standalone", StringComparison.Ordinal) ? "standalone.md" : "cluster.md"));
        HashSet<string> there = [.. objects.Select(o => o.ToString())];
        HashSet<string> referred =
        [
            .. objects.SelectMany(o => o.Volumes).Where(v => v.ContainsKey("configMap"))
                .Select(v => $"ConfigMap {v["configMap"]!["name"]}"),
            .. objects.Select(o => o.Pod?["serviceAccountName"]).OfType<JsonNode>().Select(n => $"ServiceAccount {n}"),
            .. objects.Where(o => o.Kind == "StatefulSet").Select(o => $"Service {o.Node["spec"]!["serviceName"]}"),
            .. objects.Where(o => o.Kind == "HorizontalPodAutoscaler")
                .Select(o => o.Node["spec"]!["scaleTargetRef"]!).Select(r => $"{r["kind"]} {r["name"]}"),
        ];
        (string Name, string Key)[] secrets =
        [
            .. objects.SelectMany(o => Manifest.Within(o.Node)).Select(n => n["secretKeyRef"] ?? n["credentials"])
                .OfType<JsonObject>().Select(r => (r["name"]!.ToString(), r["key"]!.ToString())),
            .. objects.SelectMany(o => o.Volumes).Select(v => v["secret"]).OfType<JsonObject>().SelectMany(s =>
                Manifest.Items(s["items"]).Select(i => i["key"]!.ToString()).DefaultIfEmpty("opsync-silo-N.key")
                    .Select(key => (s["secretName"]!.ToString(), key))),
        ];

        Assert.Subset(there, referred);
        Assert.NotEmpty(secrets);
        Assert.All(secrets, s => Assert.Matches($@"\| `{Regex.Escape(s.Name)}` \| `{Regex.Escape(s.Key)}` \|", page));
    }

    [Theory]
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Every_volume_is_mounted_and_every_mount_has_its_volume(string overlay)
    {
        foreach (Manifest workload in Overlay.Render(overlay).Where(o => o.Pod is not null))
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
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Container_env_variables_are_unique_and_defined_before_they_are_referenced(string overlay)
    {
        foreach (JsonObject container in Overlay.Render(overlay).SelectMany(o => o.Containers))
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

    [Fact]
    public void Each_production_silo_has_its_own_load_balancer()
    {
        IReadOnlyList<Manifest> objects = Overlay.Render("prod");
        Manifest[] gateways =
            [.. objects.Where(o => o.Kind == "Service" && o.Node["spec"]!["type"]?.ToString() == "LoadBalancer")];
        (JsonObject Labels, JsonObject Spec)[] silos =
            [.. Selectors.Pods(objects).Where(p => p.Labels["app.kubernetes.io/component"]?.ToString() == "silo")];

        Assert.Equal(3, silos.Length);
        Assert.All(silos, s => Assert.Single(gateways, d => Selectors.Matches(d.Node["spec"]!["selector"], s.Labels)));
    }

    [Theory]
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Configured_nodes_are_found_through_a_headless_service_that_includes_unready_pods(string overlay)
    {
        IReadOnlyList<Manifest> objects = Overlay.Render(overlay);
        JsonNode config = JsonNode.Parse(objects.Single(o => o.Kind == "ConfigMap").Node["data"]!["opsync.json"]!.ToString())!;
        JsonObject node = Assert.Single(Manifest.Items(config["nodes"]));
        JsonNode service = objects.Single(o => o.ToString() == $"Service {new Uri($"{node["engine"]}").Host}").Node["spec"]!;

        Assert.NotNull(config["chains"]![0]!["source"]);
        Assert.True((bool)node["eachAddress"]!);
        Assert.Equal("None", $"{service["clusterIP"]}");
        Assert.True((bool)service["publishNotReadyAddresses"]!);
    }

    [Theory]
    [InlineData("standalone", "opsync")]
    [InlineData("standalone-ha", "any")]
    public void Overlay_supplies_a_default_driver_that_the_file_can_replace(string overlay, string driver)
    {
        IReadOnlyList<Manifest> objects = Overlay.Render(overlay);
        JsonNode config = JsonNode.Parse(objects.Single(o => o.Kind == "ConfigMap").Node["data"]!["opsync.json"]!.ToString())!;
        JsonObject[] variables = [.. Manifest.Items(objects.SelectMany(o => o.Containers).Single()["env"])];

        Assert.Equal("${DEFAULT_DRIVER}", $"{config["nodes"]![0]!["driver"]}");
        Assert.Equal(driver, $"{variables.Single(v => $"{v["name"]}" == "DEFAULT_DRIVER")["value"]}");
        Assert.DoesNotContain(variables, v => $"{v["name"]}".StartsWith("OPSYNC_NODES_", StringComparison.Ordinal));
    }

    /// <summary>With <c>namespace:</c>, Kustomize applies these labels to an existing namespace.</summary>
    [Theory]
    [MemberData(nameof(Overlay.Names), MemberType = typeof(Overlay))]
    public void Namespace_rejects_no_pod_of_another_application(string overlay)
    {
        JsonNode labels = Overlay.Render(overlay).Single(o => o.Kind == "Namespace").Node["metadata"]!["labels"]!;
        Assert.Null(labels["pod-security.kubernetes.io/enforce"]);
    }

    [Fact]
    public void Pair_URL_of_each_HA_pod_names_a_service_that_selects_the_other_pod()
    {
        IReadOnlyList<Manifest> objects = Overlay.Render("standalone-ha");
        string url = Manifest.Items(objects.SelectMany(o => o.Containers).Single()["env"])
            .Single(v => $"{v["name"]}" == "OPSYNC_PAIR_URL")["value"]!.ToString();
        string ReachedFrom(string pod)
        {
            string host = new Uri(url.Replace("$(POD_NAME)", pod, StringComparison.Ordinal)).Host;
            JsonNode? selector = objects.Single(o => o.ToString() == $"Service {host}").Node["spec"]!["selector"];
            return $"{Selectors.Pods(objects).Single(p => Selectors.Matches(selector, p.Labels)).Labels[Selectors.PodNameLabel]}";
        }

        Assert.Equal(("opsync-1", "opsync-0"), (ReachedFrom("opsync-0"), ReachedFrom("opsync-1")));
    }

    [GeneratedRegex(@"\$\(([A-Z_0-9]+)\)")]
    private static partial Regex Reference();
}
