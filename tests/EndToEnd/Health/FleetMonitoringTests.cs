using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Health;

/// <summary>What Grafana, Prometheus, Alertmanager and the log show for healthy and broken fleets.</summary>
public sealed class FleetMonitoringTests
{
    /// <summary>All alerts, except the two that a scrape or a commit of more than a second makes pending.</summary>
    private const string Alerts = """
        ALERTS unless ALERTS{alertname=~"OpSyncDown|OpSyncSlowStore", alertstate="pending"}
        """;

    private const string None = "none", Positive = "1e-9..1e15";

    /// <summary>
    /// The value of each dashboard query: a number, a range, or no series. "?" also allows no series. The broken fleet has had
    /// one failover, which Prometheus extrapolates.
    /// </summary>
    private static readonly Dictionary<string, (string Standby, string Driven, string Broken)> Expected = new()
    {
        ["Health"] = ("1", "1", "0"),
        ["Nodes at the tip"] = ("100", "100", "0"),
        ["Open incidents"] = (None, None, "1"),
        ["Highest node lag"] = ("0..10", "0..10", "10..1e4"),
        ["Disk full in"] = All("?7..1e15"),   // estimated only once a minute
        ["Nodes"] = ("9", "2", "5"),
        ["Nodes B"] = ("0..10", "0..10", "10..1e4"),
        ["Nodes C"] = ("0..10", "0..10", "10..1e4"),
        ["Nodes D"] = ("0", "0", Positive),
        ["Nodes E"] = ("1", "1", "0"),
        ["Node state"] = ("9", "2", "5"),
        ["Node lag"] = ("0..10", "0..10", "10..1e4"),
        ["Failed node calls"] = ("0", "0", Positive),
        ["Failovers (1 h)"] = ("0", "0", "1..2"),
        ["Chain state"] = All("4"),
        ["Unsafe head age"] = All("0..10"),
        ["Blocks missing"] = All("0"),
        ["Blocks stored"] = All("0.5..100"),
        ["Stalled ranges"] = All(None),
        ["Usable peers"] = All("1..3"),
        ["Trusted source responding"] = All("1"),
        ["Reorgs (1 h)"] = All("0"),
        ["Store size"] = All("0..1e9"),
        ["Commit latency (p99)"] = All("1e-9..10"),
        ["Payloads in memory"] = All("0..0.1"),
        ["Requests by status"] = All("0..100"),
        ["Rejected requests by limit"] = All(None),
        ["Process memory"] = All("1e7..4e9"),
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Long]
    [Fact]
    public async Task Standby_failover_failback_and_outage_appear_in_dashboard_alerts_and_log()
    {
        Skip.UnlessTool("prometheus");
        Skip.UnlessTool("promtool");
        using TempDirectory temp = new();
        using Alertmanager alertmanager = await Alertmanager.StartAsync(temp.Path);
        await using LiveChain sequencer = await LiveChain.StartAsync(temp.Path);
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _));
        await using SampleSource source = new(sequencer.Rollup, 1_000);
        await using ScriptedEngine engine = new(chain), alone = new(chain);
        await File.WriteAllTextAsync(temp["jwt.hex"], Convert.ToHexStringLower(engine.JwtSecret), Token);
        await using OwnOpNode opNode = new(source, engine);
        await using Service service = await StartAsync(
            "standby", engine, "--set", $"alerts.webhook={alertmanager.Url}", "--log-json", "--log-level", "information");
        using Prometheus prometheus = await Prometheus.StartAsync(temp["standby"], service.EndPoint);
        await using (Service driving = await StartAsync("driven", alone))
        {
            using Prometheus other = await Prometheus.StartAsync(temp["driven"], driving.EndPoint);
            await UntilDashboardAsync(other, static e => e.Driven);
            Assert.Empty(await other.AskAsync(Alerts));
            Assert.DoesNotMatch("warning|critical", await driving.Http.GetStringAsync("/v1/incidents", Token));
        }

        await UntilDashboardAsync(prometheus, static e => e.Standby);
        Assert.Empty(await prometheus.AskAsync(Alerts));
        await UntilSeriesAsync("""opsync_build_info{version=~"[0-9]+[.].+", commit=~"[0-9a-f]{40}|unknown"} == 1""");

        opNode.IsUp = false;
        await TestTime.UntilAsync(alertmanager.GetFiringAsync, static f => f == "nodeFailover warning", static f => f);
        await UntilSeriesAsync("""ALERTS{alertname="OpSyncNodeFailover", alertstate="firing", severity="warning", node="n"}""");
        await UntilSeriesAsync("opsync_node_failovers_total == 1 and opsync_node_failbacks_total == 0");
        opNode.IsUp = true;
        await UntilSeriesAsync("opsync_node_failbacks_total == 1");

        engine.IsUp = false;
        await UntilDashboardAsync(prometheus, static e => e.Broken);
        await UntilSeriesAsync("""ALERTS{alertname="OpSyncNodeDown", alertstate="firing", severity="critical", node="n"}""");
        await TestTime.UntilAsync(
            alertmanager.GetFiringAsync, static f => f.Contains("nodeUnreachable critical", StringComparison.Ordinal));
        Assert.Equal("", await LintAsync(await service.Http.GetStringAsync("/metrics", Token)));

        Assert.Equal(0, await service.StopAsync());
        JsonNode[] log =
            [.. (await service.Errors).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static l => JsonNode.Parse(l)!)];
        Assert.Equal(
            ["3040 nodeFailover", "3070 ", "3071 ", "3040 nodeUnreachable"],
            log.Where(static l => (int)l["EventId"]! is 3040 or 3070 or 3071 && (string?)l["State"]!["Node"] == "n")
                .Select(static l => $"{l["EventId"]} {l["State"]!["Code"]}"));
        Assert.Contains(log, static l => (int)l["EventId"]! == 7020);

        Task<Service> StartAsync(string name, ScriptedEngine client, params string[] more) => sequencer.FollowAsync(
            temp[name],
            [
                "--set", "chains[0].follow.depth=all", "--source", source.Url, "--set", "nodes[0].name=n",
                "--set", $"nodes[0].engine={client.Url}", "--set", $"nodes[0].jwtSecret={temp["jwt.hex"]}", .. more,
            ]);
        Task UntilSeriesAsync(string query) =>
            TestTime.UntilAsync(() => prometheus.AskAsync(query), static s => s.Count == 1, _ => query);
    }

    private static (string, string, string) All(string expected) => (expected, expected, expected);

    /// <summary>Waits until every query has returned its expected value.</summary>
    private static Task<List<string>> UntilDashboardAsync(
        Prometheus prometheus, Func<(string Standby, string Driven, string Broken), string> select) => TestTime.UntilAsync(
        async () =>
        {
            List<string> wrong = [];
            foreach ((string name, string query) in Prometheus.DashboardQueries())
            {
                double[] values = [.. (await prometheus.AskAsync(query)).Select(static s => Parse((string)s!["value"]![1]!))];
                string expected = select(Expected[name]);
                if (!Matches(values, expected)) wrong.Add($"{name}: expected {expected}, got [{string.Join(", ", values)}]");
            }

            return wrong;
        },
        static wrong => wrong.Count == 0, static wrong => string.Join('\n', wrong));

    private static bool Matches(double[] values, string expected)
    {
        if (values.Length == 0 || expected == None) return values.Length == 0 && (expected == None || expected[0] == '?');
        double[] bounds = [.. expected.TrimStart('?').Split("..").Select(Parse)];
        return values.All(v => v >= bounds[0] && v <= bounds[^1]);
    }

    private static double Parse(string number) => double.Parse(number, CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns promtool's findings for OpSync's own metrics, except for one released name that is not in seconds.
    /// </summary>
    private static async Task<string> LintAsync(string metrics)
    {
        using Process promtool = Process.Start(
            new ProcessStartInfo("promtool", ["check", "metrics"])
            {
                RedirectStandardInput = true,
                RedirectStandardError = true
            })!;
        Task<string> findings = promtool.StandardError.ReadToEndAsync(Token);
        foreach (string line in metrics.Split('\n'))
        {
            if (line.Contains("opsync_", StringComparison.Ordinal)
                && !line.Contains("opsync_silo_store_days", StringComparison.Ordinal))
                await promtool.StandardInput.WriteAsync(line + "\n");
        }

        promtool.StandardInput.Close();
        await promtool.WaitForExitAsync(Token);
        return await findings;
    }
}
