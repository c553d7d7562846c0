using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>The chart's monitoring objects, which it builds from <c>deploy/monitoring</c>.</summary>
public sealed class ChartMonitoringTests
{
    private const string UsersAlert = "OpSyncUsersServiceEmpty";

    /// <summary>This release has no pod, while a release in another namespace has a target and an incident.</summary>
    private const string RuleTest = """
        rule_files: [rules.json]
        tests:
          - interval: 1m
            input_series:
              - { series: 'up{job="opsync", namespace="other"}', values: 0x20 }
              - { series: 'opsync_gateway_uptime_seconds{job="opsync", namespace="other"}', values: 1x20 }
              - { series: 'opsync_incidents{job="opsync", namespace="other", code="nodeUnreachable"}', values: 1x20 }
              - { series: 'kube_pod_status_ready{namespace="other", pod="opsync-0", condition="true"}', values: 0x20 }
              - { series: 'kube_statefulset_status_replicas_ready{namespace="rpc", statefulset="opsync"}', values: 0x20 }
            promql_expr_test:
              - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
                eval_time: 15m
                exp_samples:
                  - { labels: '{alertname="OpSyncAbsent", namespace="rpc"}', value: 1 }
                  - { labels: '{alertname="OpSyncPodMissing", namespace="rpc"}', value: 1 }
        """;

    /// <summary>Of four silos, one crash-loops and one is unschedulable.</summary>
    private const string ClusterRuleTest = """
        rule_files: [rules.json]
        tests:
          - interval: 1m
            input_series:
              - { series: 'up{job="opsync", namespace="rpc", pod="opsync-silo-0"}', values: 1x20 }
              - { series: 'up{job="opsync", namespace="rpc", pod="opsync-silo-2"}', values: 0x20 }
              - { series: 'kube_pod_status_ready{namespace="rpc", pod="opsync-silo-0", condition="true"}', values: 1x20 }
              - { series: 'kube_pod_status_ready{namespace="rpc", pod="opsync-silo-2", condition="true"}', values: 0x20 }
              - { series: 'kube_pod_status_ready{namespace="rpc", pod="opsync-test", condition="true"}', values: 0x20 }
              - { series: 'kube_pod_status_unschedulable{namespace="rpc", pod="opsync-silo-3"}', values: 1x20 }
            promql_expr_test:
              - expr: count by (alertname, pod) (ALERTS{alertstate="firing", pod!=""})
                eval_time: 15m
                exp_samples:
                  - { labels: '{alertname="OpSyncDown", pod="opsync-silo-2"}', value: 1 }
                  - { labels: '{alertname="OpSyncNotReady", pod="opsync-silo-2"}', value: 1 }
                  - { labels: '{alertname="OpSyncNotReady", pod="opsync-silo-3"}', value: 1 }
        """;

    [Fact]
    public void Every_shipped_alert_is_rendered_with_the_runbook_under_the_base_URL()
    {
        const string baseUrl = "https://git.example/opsync/blob/main/";
        IEnumerable<JsonObject> shipped = Directory.GetFiles(RepositoryRoot.Combine("deploy", "monitoring"), "alerts*.yaml")
            .SelectMany(static f => Manifest.Within(Yaml.Read(File.ReadAllText(f), f))).Where(static n => n.ContainsKey("alert"));

        Assert.Equal(
            shipped.Select(static r => Describe(r, baseUrl)).Order(StringComparer.Ordinal),
            RulesOf(Chart.Render("monitoring")).Select(static r => Describe(r, "")).Order(StringComparer.Ordinal));

        static string Describe(JsonObject rule, string prefix) =>
            $"{rule["alert"]} {prefix}{rule["annotations"]!["runbook_url"]}";
    }

    [Fact]
    public Task Rules_report_the_missing_pod_of_their_release_and_ignore_other_releases() =>
        TestRulesAsync("monitoring", RuleTest);

    [Fact]
    public Task Rules_report_a_silo_that_cannot_start() => TestRulesAsync("cluster monitoring", ClusterRuleTest);

    private static async Task TestRulesAsync(string values, string test)
    {
        Skip.UnlessTool("promtool");
        using TempDirectory temp = new();
        JsonNode spec = Chart.Render(values).Single(static o => o.Kind == "PrometheusRule").Node["spec"]!;
        await File.WriteAllTextAsync(temp["rules.json"], spec.ToJsonString());
        await File.WriteAllTextAsync(temp["test.yaml"], test);

        ProcessTextOutput promtool = await Process.RunAndCaptureTextAsync("promtool", ["test", "rules", temp["test.yaml"]]);

        Assert.True(promtool.ExitStatus.ExitCode == 0, promtool.StandardError);
    }

    [Theory]
    [InlineData("op-reth-headless", "rpc")]
    [InlineData("op-reth-headless.fleet.svc", "fleet")]
    public void Alert_for_the_users_Service_selects_its_name_in_the_namespace_of_the_fleet(string fleet, string expected)
    {
        string values = $"monitoring monitoring.rules.usersService=\"users\" fleet.service=\"{fleet}\"";

        string expression = $"{RulesOf(Chart.Render(values)).Single(static r => $"{r["alert"]}" == UsersAlert)["expr"]}";

        Assert.All(
            ["service=", "endpoint=", "endpointslice=~"],
            label => Assert.Contains($"namespace=\"{expected}\", {label}\"users", expression, StringComparison.Ordinal));
    }

    [Fact]
    public void Monitor_scrapes_each_instance_once_with_the_read_token()
    {
        IReadOnlyList<Manifest> objects = Chart.Render("pair monitoring");
        JsonNode spec = objects.Single(static o => o.Kind == "ServiceMonitor").Node["spec"]!;

        Manifest service = Assert.Single(
            objects, o => o.Kind == "Service" && Selectors.Matches(spec["selector"], o.Node["metadata"]!["labels"]!.AsObject()));
        Assert.Equal("opsync", service.Name);
        Assert.Equal($"{service.Node["spec"]!["ports"]![0]!["name"]}", $"{spec["endpoints"]![0]!["port"]}");
        Assert.Equal("opsync-reader", $"{spec["endpoints"]![0]!["authorization"]!["credentials"]!["name"]}");
    }

    [Theory]
    [InlineData("pair")]
    [InlineData("production")]
    public void Release_without_monitoring_needs_no_custom_resource(string values) => Assert.All(
        Chart.Render(values),
        static o => Assert.Matches(@"^([a-z]+(\.k8s\.io)?/)?v[12]$", $"{o.Node["apiVersion"]}"));

    [Fact]
    public void Dashboard_is_the_shipped_one() => Assert.Equal(
        File.ReadAllText(RepositoryRoot.Combine("deploy", "monitoring", "grafana.json")).Trim(),
        $"{Chart.Render("monitoring").Single(static o => o.Name == "opsync-dashboard").Node["data"]!["opsync-dashboard.json"]}"
            .Trim());

    private static IEnumerable<JsonObject> RulesOf(IReadOnlyList<Manifest> objects) =>
        objects.Where(static o => o.Kind == "PrometheusRule").SelectMany(static o => Manifest.Within(o.Node))
            .Where(static n => n.ContainsKey("alert"));
}
