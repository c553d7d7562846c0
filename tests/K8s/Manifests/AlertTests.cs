using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Alerts ask for metrics that exist, and each says what to do.</summary>
public sealed partial class AlertTests
{
    private const string Head = """
        # Made from deploy/monitoring/alerts.yaml, which says how.
        apiVersion: monitoring.coreos.com/v1
        kind: PrometheusRule
        metadata:
          name: opsync
          labels:
            app.kubernetes.io/part-of: opsync
        spec:
          groups:

        """;

    private static readonly string Page = File.ReadAllText(RepositoryRoot.Combine("docs", "monitoring.md"));

    private static JsonObject[] Groups =>
    [
        .. Overlay.Render(Overlay.Monitored).Where(static o => o.Kind == "PrometheusRule")
            .SelectMany(static o => Manifest.Items(o.Node["spec"]!["groups"])),
    ];

    private static JsonObject[] Rules => [.. Groups.SelectMany(static g => Manifest.Items(g["rules"]))];

    [Fact]
    public void Each_alert_says_what_happened_and_what_to_do() => Assert.All(Rules, static r =>
    {
        Assert.NotEmpty($"{r["annotations"]?["summary"]}");
        Assert.NotEmpty($"{r["annotations"]?["description"]}");
    });

    [Fact]
    public async Task The_operator_has_the_rules_of_Prometheus()
    {
        string made = RepositoryRoot.Combine("k8s", "components", "monitoring", "alerts.yaml");
        string rules = await File.ReadAllTextAsync(
            RepositoryRoot.Combine("deploy", "monitoring", "alerts.yaml"), TestContext.Current.CancellationToken);
        string groups = rules[(rules.IndexOf("groups:\n", StringComparison.Ordinal) + "groups:\n".Length)..];
        string copy = Head + string.Concat(groups.TrimEnd().Split('\n').Select(static l => l.Length == 0 ? "\n" : $"  {l}\n"));

        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
            await File.WriteAllTextAsync(made, copy, TestContext.Current.CancellationToken);
        Assert.True(
            await File.ReadAllTextAsync(made, TestContext.Current.CancellationToken) == copy,
            "The alerts have changed. deploy/monitoring/alerts.yaml begins with the command that copies them.");
    }

    [Fact]
    public void Alerts_ask_for_metrics_of_the_page()
    {
        string[] metrics =
            [.. Rules.SelectMany(r => Metric().Matches(r["expr"]!.ToString())).Select(m => m.Groups[1].Value).Distinct()];

        Assert.True(metrics.Length >= 7);
        Assert.All(metrics, m => Assert.True(
            Page.Contains($"`{m}`", StringComparison.Ordinal)
                || Page.Contains(
                    $"`{m.Replace("_total", "", StringComparison.Ordinal).Replace('_', '.')}`", StringComparison.Ordinal),
            m));
    }

    /// <summary>A metric of ours, without what a histogram adds to its name.</summary>
    [GeneratedRegex(@"\b((?:opsync|http_server)_[a-z0-9_]+?)(?:_bucket|_count)?\b[\[{)\s]")]
    private static partial Regex Metric();
}
