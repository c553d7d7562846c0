using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>The Helm chart, rendered as the release "opsync" in the namespace "rpc".</summary>
internal static class Chart
{
    /// <summary>A cluster with every value that adds a Secret or a pod.</summary>
    public const string FullCluster = "cluster canary monitoring cluster.postgres.trial.enabled=true "
        + """cluster.tls.secretName="tls" cluster.identities.secretName="keys" cluster.previousSecret.key="old" """;

    private static readonly ConcurrentDictionary<string, Lazy<(int ExitCode, string Output, string Error)>> Rendered = new();

    /// <summary>Values for each kind of deployment, which together use every template of a release.</summary>
    public static TheoryData<string> Deployments =>
        ["fallback", "canary pair monitoring peering.enabled=true", "production cloudnative-pg", FullCluster];

    /// <summary>Each example, which is applied on top of <c>observe.yaml</c>.</summary>
    public static TheoryData<string> Examples =>
        [.. Directory.GetFiles(PathOf("examples"), "*.yaml").Select(static f => Path.GetFileNameWithoutExtension(f))];

    public static string PathOf(params string[] parts) => RepositoryRoot.Combine(["k8s", "chart", .. parts]);

    /// <summary>Returns the objects, including the test pod.</summary>
    /// <param name="values">Names of examples, and assignments of the form <c>KEY=JSON</c>, separated by spaces.</param>
    public static IReadOnlyList<Manifest> Render(string values)
    {
        (int exitCode, string output, string error) =
            Rendered.GetOrAdd(values, static v => new(() => Helm("template", v))).Value;
        Assert.True(exitCode == 0, error);
        return [.. Yaml.ReadAll(output, values).Select(static n => new Manifest(n.AsObject()))];
    }

    public static Manifest Workload(string values, string name) =>
        Render(values).Single(o => o.Pod is not null && o.Name == name);

    public static JsonNode ConfigOf(IReadOnlyList<Manifest> objects) =>
        JsonNode.Parse($"{objects.Single(static o => o.Name == "opsync-config").Node["data"]!["opsync.json"]}")!;

    /// <summary>Runs <c>helm template</c> or <c>helm lint</c>. Skips the calling test if Helm is missing.</summary>
    public static (int ExitCode, string Output, string Error) Helm(
        string command, string values, string kubernetes = "1.34.0")
    {
        Skip.UnlessTool("helm");
        string[] arguments =
        [
            command, command == "lint" ? "--strict" : "opsync", PathOf(), "--namespace=rpc", $"--kube-version={kubernetes}",
            .. $"observe {values}".Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static v =>
                v.Contains('=', StringComparison.Ordinal) ? $"--set-json={v}" : $"--values={PathOf("examples", $"{v}.yaml")}"),
        ];
        ProcessTextOutput helm = Process.RunAndCaptureText("helm", arguments);
        return (helm.ExitStatus.ExitCode, helm.StandardOutput, helm.StandardError);
    }
}
