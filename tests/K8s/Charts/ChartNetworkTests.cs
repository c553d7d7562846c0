using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using Xunit;

namespace OpSync.K8s.Charts;

/// <summary>Which callers, host names and name servers the chart's defaults admit.</summary>
public sealed class ChartNetworkTests
{
    [Theory]
    [InlineData("pair", "opsync")]
    [InlineData("cluster", "opsync-silo")]
    [InlineData("cluster", "opsync-gateway")]
    public void Policy_allows_DNS_to_any_address(string values, string name)
    {
        IEnumerable<string> open =
            from rule in Manifest.Items(PolicyOf(values, name)["egress"])
            where !rule.ContainsKey("to")
            from port in Manifest.Items(rule["ports"])
            select $"{port["protocol"]} {port["port"]}";

        Assert.Equal(["UDP 53", "TCP 53"], open);
    }

    [Theory]
    [InlineData("pair", "opsync")]
    [InlineData("cluster", "opsync-gateway")]
    public void Policy_admits_a_load_balancer_that_is_not_a_pod(string values, string name) =>
        Assert.Null(HttpRuleOf(values, name)["from"]);

    [Fact]
    public void Restricted_policy_still_admits_the_pods_of_the_release()
    {
        const string values = """pair networkPolicy.httpFrom=[{"ipBlock":{"cidr":"10.0.0.0/8"}}]""";
        JsonObject[] callers = [.. Manifest.Items(HttpRuleOf(values, "opsync")["from"])];
        JsonNode test = Chart.Render(values).Single(static o => o.Name == "opsync-test").Node;

        Assert.Equal(["ipBlock", "podSelector"], callers.Select(static c => c.Single().Key));
        Assert.True(Selectors.Matches(callers[1]["podSelector"], Chart.Workload(values, "opsync").PodLabels));
        Assert.True(Selectors.Matches(callers[1]["podSelector"], test["metadata"]!["labels"]!.AsObject()));
    }

    [Theory]
    [InlineData("""pair config.http.hosts=["a.example"]""", "opsync opsync.rpc opsync.rpc.svc opsync-0-pair opsync-1-pair")]
    [InlineData("production config.http.hosts=\"a.example,b.example\"", "b.example opsync.example opsync.rpc.svc.cluster.local")]
    [InlineData("service.name=\"api\" config.http.hosts=\"a.example\"", "api")]
    public void Host_name_of_a_proxy_does_not_exclude_the_Services_and_the_Ingress(string values, string expected) =>
        Assert.Subset(
            Chart.ConfigOf(Chart.Render(values))["http"]!["hosts"]!.AsArray().Select(static h => $"{h}").ToHashSet(),
            $"a.example {expected}".Split(' ').ToHashSet());

    [Fact]
    public void Any_host_name_is_allowed_by_default() =>
        Assert.Null(Chart.ConfigOf(Chart.Render("production"))["http"]!["hosts"]);

    [Fact]
    public void Renamed_Service_is_used_by_every_caller()
    {
        IReadOnlyList<Manifest> objects = Chart.Render("production service.name=\"api\"");

        Assert.Contains(objects, static o => o.ToString() == "Service api");
        Assert.All(
            ["Pod opsync-test", "StatefulSet opsync-silo"],
            name => Assert.Contains("http://api:8645", $"{objects.Single(o => $"{o}" == name).Node}", StringComparison.Ordinal));
    }

    private static JsonNode PolicyOf(string values, string name) =>
        Chart.Render(values).Single(o => o.Kind == "NetworkPolicy" && o.Name == name).Node["spec"]!;

    private static JsonObject HttpRuleOf(string values, string name) =>
        Manifest.Items(PolicyOf(values, name)["ingress"]).Single(static r => $"{r["ports"]![0]!["port"]}" == "http");
}
