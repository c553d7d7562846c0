using System.Text.Json.Nodes;
using OpSync.K8s.Charts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Manifests;

public sealed class SidecarComponentTests
{
    [Fact]
    public void Component_adds_a_readiness_probe_and_nothing_that_restarts_the_client()
    {
        IReadOnlyList<Manifest> objects = Kustomization.Render(Kustomization.Replicas);
        JsonObject[] containers = [.. objects.SelectMany(static o => o.Containers)];
        Assert.Equal(["op-reth", "opsync-sidecar"], containers.Select(static c => $"{c["name"]}"));
        Assert.All(containers, static c => Assert.Null(c["livenessProbe"]));

        JsonObject sidecar = containers[1];
        JsonNode probe = sidecar["readinessProbe"]!["httpGet"]!;
        JsonObject port = Manifest.Items(sidecar["ports"]).Single(p => $"{p["name"]}" == $"{probe["port"]}");
        Assert.Equal("/readyz", $"{probe["path"]}");
        Assert.Contains($"--listen=:{port["containerPort"]}", sidecar["args"]!.AsArray().Select(static a => $"{a}"));
        Assert.All(
            Manifest.Within(sidecar).Select(static o => o["configMapKeyRef"]).OfType<JsonNode>(),
            key => Assert.NotNull(objects.Single(o => o.Name == $"{key["name"]}").Node["data"]![$"{key["key"]}"]));
    }

    [Fact]
    public void State_directory_is_a_writable_volume()
    {
        Manifest workload = Kustomization.Render(Kustomization.Replicas).Single(static o => o.Containers.Any());
        JsonObject sidecar = workload.Containers.Last();

        string directory = $"{Manifest.Items(sidecar["env"]).Single(static v => $"{v["name"]}" == "STATE_DIRECTORY")["value"]}";
        JsonObject mount = Manifest.Items(sidecar["volumeMounts"]).Single(m => $"{m["mountPath"]}" == directory);

        Assert.Null(mount["readOnly"]);
        Assert.NotNull(workload.Volumes.Single(v => $"{v["name"]}" == $"{mount["name"]}")["emptyDir"]);
    }

    [Fact]
    public void Workload_without_both_labels_gets_an_annotation_that_names_them()
    {
        IReadOnlyList<Manifest> skipped = Kustomization.Render("tests/K8s/Manifests/unlabeled");

        Assert.Equal(2, skipped.Count);
        Assert.All(skipped, static o => Assert.Contains("component=replica", NoteOf(o), StringComparison.Ordinal));
        Assert.All(Kustomization.Render(Kustomization.Replicas), static o => Assert.Null(NoteOf(o)));

        static string? NoteOf(Manifest o) => o.Node["metadata"]!["annotations"]?["opsync/sidecar"]?.ToString();
    }

    [Fact]
    public void Example_for_charts_has_the_probe_and_security_settings_of_the_component_and_the_image_of_the_chart()
    {
        string text = File.ReadAllText(Chart.PathOf("examples", "replicas", "sidecar.yaml"));
        JsonNode example = Yaml.Read(text, "sidecar.yaml")["extraContainers"]![0]!;
        JsonObject component = Kustomization.Render(Kustomization.Replicas).SelectMany(static o => o.Containers).Last();

        Assert.All(
            ["name", "volumeMounts", "readinessProbe", "securityContext", "resources"],
            field => Assert.True(JsonNode.DeepEquals(component[field], example[field]), field));
        Assert.Equal($"{Chart.Workload("", "opsync").Containers.Single()["image"]}", $"{example["image"]}");
    }

    /// <summary>op-reth's image has no curl.</summary>
    [Fact]
    public void Documented_probes_run_no_program_in_the_client_container()
    {
        string page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "load-balancing.md"));
        string[] probes = [.. page.Split("```yaml\n").Skip(1).Select(static block => block.Split("```")[0])];
        Assert.NotEmpty(probes);
        Assert.All(probes.SelectMany(static p => Yaml.Read(p, "probe")), static p => Assert.NotNull(p.Value!["httpGet"]));
    }
}
