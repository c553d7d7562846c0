using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Monitoring is optional: without it, a cluster needs only built-in Kubernetes kinds.</summary>
public sealed class MonitoringTests
{
    [Theory]
    [InlineData("dev")]
    [InlineData("prod")]
    [InlineData("standalone-ha")]
    public void Overlay_without_monitoring_contains_only_built_in_Kubernetes_kinds(string overlay) =>
        Assert.All(Overlay.Render(overlay), o => Assert.True(IsOfKubernetes(o), o.ToString()));

    [Fact]
    public void Monitoring_adds_its_objects_and_changes_no_other()
    {
        Dictionary<string, string> plain = ByName("prod"), monitored = ByName(Overlay.Monitored);

        Assert.Equal(
            ["PrometheusRule opsync", "PrometheusRule opsync-kubernetes", "ServiceMonitor opsync"],
            monitored.Keys.Except(plain.Keys).Order(StringComparer.Ordinal));
        Assert.All(plain, o => Assert.Equal(o.Value, monitored[o.Key]));
        Assert.All(
            Overlay.Render(Overlay.Monitored).Where(o => !IsOfKubernetes(o)),
            o => Assert.Equal("opsync", o.Node["metadata"]!["namespace"]!.ToString()));
    }

    private static Dictionary<string, string> ByName(string overlay) =>
        Overlay.Render(overlay).ToDictionary(o => o.ToString(), o => o.Node.ToJsonString());

    /// <summary>Built-in API groups have no dot or end in <c>.k8s.io</c>; the core group has no name.</summary>
    private static bool IsOfKubernetes(Manifest o)
    {
        string[] parts = o.Node["apiVersion"]!.ToString().Split('/');
        return parts.Length == 1 || !parts[0].Contains('.', StringComparison.Ordinal)
            || parts[0].EndsWith(".k8s.io", StringComparison.Ordinal);
    }
}
