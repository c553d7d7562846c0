using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.K8s.Charts;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Checks that alerts query existing metrics and describe the action to take.</summary>
public sealed partial class AlertTests
{
    private static readonly string Page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "monitoring.md"));

    private static JsonObject[] Groups =>
    [
        .. Chart.Render("monitoring").Where(static o => o.Kind == "PrometheusRule")
            .SelectMany(static o => Manifest.Items(o.Node["spec"]!["groups"])),
    ];

    private static JsonObject[] Rules => [.. Groups.SelectMany(static g => Manifest.Items(g["rules"]))];

    [Fact]
    public void Each_alert_has_a_summary_and_a_description() => Assert.All(Rules, static r =>
    {
        Assert.NotEmpty($"{r["annotations"]?["summary"]}");
        Assert.NotEmpty($"{r["annotations"]?["description"]}");
    });

    [Fact]
    public void Alerts_query_only_documented_metrics()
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

    /// <summary>Matches an OpSync metric name without its histogram suffix.</summary>
    [GeneratedRegex(@"\b((?:opsync|http_server)_[a-z0-9_]+?)(?:_bucket|_count)?\b[\[{)\s]")]
    private static partial Regex Metric();
}
