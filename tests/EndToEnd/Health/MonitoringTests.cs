using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Health;

/// <summary>A running service exports every metric that deploy/monitoring queries.</summary>
public sealed partial class MonitoringTests : IDisposable
{
    /// <summary>Labels that Prometheus adds to every series.</summary>
    private static readonly string[] OfTargets = ["job", "namespace", "pod", "instance"];

    /// <summary>Exported only after the first rejection, and this test rejects no peer.</summary>
    private const string Refusals = "opsync_libp2p_limit_refusals_total";

    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Full(Part.Program)]
    [Fact]
    public async Task Every_panel_and_alert_query_finds_its_metrics()
    {
        Skip.UnlessTool("prometheus");
        await using Sequencer sequencer = await Sequencer.StartAsync(_directory.Path, "--blocks", "30", "--block-ms", "500");
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _));
        await using ScriptedEngine engine = new(chain);
        await File.WriteAllTextAsync(_directory["jwt.hex"], Convert.ToHexStringLower(engine.JwtSecret), Token);

        // The time until the disk is full is estimated at startup and then every minute.
        await using (Service first = await sequencer.FollowAsync(_directory["service"]))
        {
            await TestTime.UntilAsync(
                async () => (await first.GetAsync("/v1/chains"))["items"]![0]!,
                static chain => (int)chain["blocks"]! > 0);
            await first.StopAsync();
        }

        // Nothing listens on port 1, so the second node and the trusted source are unreachable.
        await using Service service = await sequencer.FollowAsync(
            _directory["service"], "--set", "chains[0].source=http://127.0.0.1:1", "--set", "nodes[0].name=well",
            "--set", $"nodes[0].engine={engine.Url}", "--set", $"nodes[0].jwtSecret={_directory["jwt.hex"]}",
            "--set", "nodes[1].name=gone", "--set", "nodes[1].engine=http://127.0.0.1:1");
        await service.PostRangeAsync(100, 101, "0x" + new string('1', 64));   // does not exist
        using ByteArrayContent tooMuch = new(new byte[1 << 20]);
        using HttpResponseMessage refused = await service.Http.PostAsync("/v1/ranges", tooMuch, Token);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, refused.StatusCode);

        using Prometheus prometheus = await Prometheus.StartAsync(_directory.Path, service.EndPoint);
        JsonArray groups = (await prometheus.GetAsync("rules"))["groups"]!.AsArray();
        JsonNode[] rules = [.. groups.SelectMany(static g => g!["rules"]!.AsArray())!];
        Assert.True(rules.Length >= 15);
        string[] panels = [.. Prometheus.DashboardQueries().Select(static q => q.Query)];
        Assert.True(panels.Length >= 20);
        string[] all = [.. panels.Concat(rules.SelectMany(static r => Needs((string)r["query"]!))).Distinct()];
        await TestTime.UntilAsync(
            async () =>
            {
                List<string> silent = [];
                foreach (string query in all)
                {
                    if ((await prometheus.AskAsync(query)).Count == 0) silent.Add(query);
                }

                return silent;
            },
            static silent => silent.Count == 0, static silent => string.Join('\n', silent));
    }

    [Long]
    [Theory]
    [InlineData("test rules", "tests/EndToEnd/Health/alerts.yaml")]
    [InlineData("check rules --lint-fatal", "deploy/monitoring/alerts.yaml")]
    [InlineData("check rules --lint-fatal", "deploy/monitoring/alerts-kubernetes.yaml")]
    public async Task Prometheus_alert_rules_pass_promtool(string command, string file)
    {
        Skip.UnlessTool("promtool");
        ProcessTextOutput run =
            await Process.RunAndCaptureTextAsync("promtool", [.. command.Split(' '), RepositoryRoot.Combine(file)], Token);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardOutput + run.StandardError);
    }

    /// <summary>Returns queries for each metric of an alert and for each label that the alert selects or groups by.</summary>
    private static IEnumerable<string> Needs(string query)
    {
        string[] metrics = [.. Selector().Matches(query).Select(static m => m.Groups[1].Value).Distinct()];
        Assert.NotEmpty(metrics);
        if (metrics.Contains(Refusals)) yield break;
        foreach (Match selector in Selector().Matches(query))
        {
            yield return selector.Groups[1].Value;
            foreach (Match label in Label().Matches(selector.Groups[2].Value))
                yield return $"{selector.Groups[1].Value}{{{label.Groups[1].Value}!=\"\"}}";
        }

        IEnumerable<string> groups = Grouping().Matches(query).SelectMany(static m => m.Groups[1].Value.Split(", "));
        foreach (string label in groups.Except(OfTargets))
            yield return $"{{__name__=~\"{string.Join('|', metrics)}\", {label}!=\"\"}}";
    }

    [GeneratedRegex(@"\b((?:opsync|http|up)(?:_[a-z0-9_]+)?)\b(?:\{([^}]*)\})?(?!"")")]
    private static partial Regex Selector();

    [GeneratedRegex(@"([a-z_]+)(?:=~|=|!=|!~)""")]
    private static partial Regex Label();

    [GeneratedRegex(@"\b(?:by|on) \(([a-z_, ]+)\)")]
    private static partial Regex Grouping();
}
