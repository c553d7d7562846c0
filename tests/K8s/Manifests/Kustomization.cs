using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>The kustomizations of this repository, rendered by <c>kubectl kustomize</c>.</summary>
internal static class Kustomization
{
    /// <summary>An operator's replicas with the sidecar component.</summary>
    public const string Replicas = "tests/K8s/Manifests/replicas";

    private static readonly ConcurrentDictionary<string, Lazy<string>> Rendered = new();

    private static readonly Lazy<bool> HasKustomize = new(static () => Skip.FindTool("kubectl") is not null
        && JsonNode.Parse(Kubectl("version", "--client", "-o", "json"))!["kustomizeVersion"]?.ToString() is ['v', .. var version]
        && int.Parse(version.Split('.')[0]) >= 5);

    /// <summary>Renders a directory of the repository. Skips the calling test if kubectl is missing or too old.</summary>
    public static IReadOnlyList<Manifest> Render(string path)
    {
        Skip.Unless(HasKustomize.Value, "kubectl 1.27 or later, which includes Kustomize 5, is not installed.");
        string yaml = Rendered.GetOrAdd(path, static p => new(() => Kubectl("kustomize", RepositoryRoot.Combine(p)))).Value;
        return [.. Yaml.ReadAll(yaml, path).Select(static n => new Manifest(n.AsObject()))];
    }

    private static string Kubectl(params string[] arguments)
    {
        ProcessTextOutput run = Process.RunAndCaptureText("kubectl", arguments);
        if (run.ExitStatus.ExitCode != 0) Assert.Fail($"kubectl {string.Join(' ', arguments)}: {run.StandardError}");
        return run.StandardOutput;
    }
}
