using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Manifests;

/// <summary>Alerts ask for metrics that exist, and each says what to do.</summary>
public sealed partial class AlertTests
{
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
