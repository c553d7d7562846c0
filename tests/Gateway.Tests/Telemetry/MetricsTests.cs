using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Tests.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Telemetry;

/// <summary>Metrics in the Prometheus text format.</summary>
[Collection(nameof(MetricsTests))]
[CollectionDefinition(nameof(MetricsTests), DisableParallelization = true)]   // meters are process-wide
public sealed class MetricsTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Metrics_cover_chains_storage_and_requests_and_contain_no_peer_ids()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(collectsMetrics: true);
        await gateway.FillAsync(1, 10);
        await gateway.World.AddAsync(OpSync.SiloKit.ScriptedPeer.Honest("somebody"));
        string text = "";
        await OpSync.SiloKit.SiloWorld.UntilAsync(
            async () => (text = await gateway.Client.GetStringAsync("/metrics", Token))
                .Contains($"opsync_chain_blocks{TestGateway.ChainLabels} 10\n", StringComparison.Ordinal),
            () => text);

        Assert.Contains("# TYPE opsync_storage_blocks_total counter\n", text, StringComparison.Ordinal);
        Assert.Contains("# TYPE opsync_storage_commit_duration_seconds histogram\n", text, StringComparison.Ordinal);
        Assert.Contains("opsync_silo_budget_capacity_bytes{} ", text, StringComparison.Ordinal);
        Assert.Contains("http_server_request_duration_seconds_bucket{", text, StringComparison.Ordinal);
        Assert.DoesNotContain("somebody", text, StringComparison.Ordinal);
        Assert.All(
            text.TrimEnd().Split('\n').Where(l => l[0] != '#'),
            line => Assert.Matches("^[a-z0-9_]+\\{([A-Za-z0-9_]+=\"[^\"]*\",?)*\\} (-?[0-9.E+-]+|NaN)$", line));
        using HttpClient anonymous = gateway.NewClient();
        Assert.Equal(HttpStatusCode.Unauthorized, (await anonymous.GetAsync("/metrics", Token)).StatusCode);
        using HttpResponseMessage head =
            await gateway.Client.SendAsync(new HttpRequestMessage(HttpMethod.Head, "/metrics"), Token);
        Assert.Equal((HttpStatusCode.OK, "text/plain"), (head.StatusCode, head.Content.Headers.ContentType?.MediaType));
    }

    [Fact]
    public async Task Work_is_counted_by_token_name_until_the_name_is_removed()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(new GatewayLimits { CallerStreamsMax = 1 });
        await gateway.FillAsync(281, 290);
        using HttpClient streamer = gateway.NewClient(TestGateway.Streamer);
        const string route = "/v1/chains/samples/stream?format=header&from=271";
        using StreamReader lines = new(await streamer.GetStreamAsync(route, Token));
        await TestGateway.ReadAsync(await streamer.GetAsync(route, Token), HttpStatusCode.TooManyRequests);
        string chain = TestGateway.ChainLabels[..^1];
        string[] expected =
        [
            "opsync_token_sent_blocks_total{token=\"streamer\"} 20\n", "opsync_token_sent_bytes_total{token=\"streamer\"} ",
            "opsync_token_refusals_total{token=\"streamer\"} 1\n", "opsync_token_streams{token=\"streamer\"} 1\n",
            $"opsync_token_fetched_blocks_total{chain},token=\"streamer\"}} 10\n",
        ];

        // The chain counts a chunk's blocks once the chunk has ended, which may be after they were sent.
        string text = await TestTime.UntilAsync(
            () => gateway.Client.GetStringAsync("/metrics", Token),
            t => t.Contains(expected[0], StringComparison.Ordinal) && Regex.IsMatch(t, "fetched_blocks.*streamer.. 1[0-9]"));
        Assert.All(expected, line => Assert.Contains(line, text, StringComparison.Ordinal));

        ReloadableOptions<GatewaySettings> settings = gateway.Services.GetRequiredService<ReloadableOptions<GatewaySettings>>();
        settings.Publish(settings.CurrentValue with { Tokens = [settings.CurrentValue.Tokens[0]] });
        Assert.DoesNotContain("streamer", await gateway.Client.GetStringAsync("/metrics", Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stalled_range_is_counted_with_its_reason()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(collectsMetrics: true);
        await gateway.PostRangeAsync(1, 2);

        string text = "";
        await OpSync.SiloKit.SiloWorld.UntilAsync(
            async () => (text = await gateway.Client.GetStringAsync("/metrics", Token))
                .Contains(
                    $"opsync_chain_ranges_stalled{TestGateway.ChainLabels[..^1]},reason=\"noPeers\"}} 1\n",
                    StringComparison.Ordinal),
            () => text);
        Assert.Contains(
            $"opsync_token_ranges{TestGateway.ChainLabels[..^1]},token=\"admin\"}} 1\n", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Metrics_show_an_unreachable_node_and_its_problem_code_and_omit_the_node_after_removal()
    {
        await using TestGateway gateway = await TestGateway.OpenAsync(collectsMetrics: true);
        await gateway.PostAsync(
            "/v1/nodes", $"{{\"name\":\"n-1\",\"chain\":\"{TestGateway.ChainName}\",\"opNode\":\"http://127.0.0.1:1\"}}",
            HttpStatusCode.Created);
        string labels = $"{TestGateway.ChainLabels[..^1]},node=\"n-1\"}}";
        await UntilAsync(t =>
            t.Contains($"opsync_node_state{labels} {(int)NodeState.Unreachable}\n", StringComparison.Ordinal));
        await UntilAsync(t => Regex.IsMatch(t, $"opsync_node_calls_failed_total{Regex.Escape(labels)} [1-9]"));
        await UntilAsync(t => t.Contains($"opsync_node_forkchoice_violations_total{labels} 0\n", StringComparison.Ordinal));
        await UntilAsync(static t => t.Contains("opsync_ok{} 0\n", StringComparison.Ordinal)
            && t.Contains("opsync_troubles{code=\"nodeUnreachable\",level=\"critical\"} 1\n", StringComparison.Ordinal));
        await gateway.SendAsync(HttpMethod.Delete, "/v1/nodes/n-1", null, HttpStatusCode.NoContent);
        Assert.DoesNotContain("n-1", await gateway.Client.GetStringAsync("/metrics", Token), StringComparison.Ordinal);

        Task UntilAsync(Func<string, bool> isSo) =>
            TestTime.UntilAsync(() => gateway.Client.GetStringAsync("/metrics", Token), isSo);
    }

    [Theory]
    [InlineData("")]
    // as sent by Prometheus 3
    [InlineData("application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,*/*;q=0.2")]
    public async Task Metrics_use_the_Prometheus_text_format_even_if_the_scraper_prefers_OpenMetrics(string accept)
    {
        await using ServiceProvider services = new ServiceCollection().BuildServiceProvider();
        using PrometheusScrape scrape = new(services);
        using Meter meter = new("OpSync.Tests.Metrics");
        Counter<long> counter = meter.CreateCounter<long>("opsync.tests.things", "{thing}", "Things.");
        Histogram<double> histogram = meter.CreateHistogram(
            "opsync.tests.time", "s", null, null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [1, 2] });
        meter.CreateObservableGauge("opsync.tests.level", () => 7);
        counter.Add(2, new KeyValuePair<string, object?>("how", "a\"b\\c\nd"));
        counter.Add(3, new KeyValuePair<string, object?>("how", "a\"b\\c\nd"));
        foreach (double value in new[] { 0.5, 1.5, 2.5 }) histogram.Record(value);

        Assert.Equal(
            [
                "# HELP opsync_tests_things_total Things.", "# TYPE opsync_tests_level gauge",
                "# TYPE opsync_tests_things_total counter", "# TYPE opsync_tests_time_seconds histogram",
                "opsync_tests_level{} 7", "opsync_tests_things_total{how=\"a\\\"b\\\\c\\nd\"} 5",
                "opsync_tests_time_seconds_bucket{le=\"+Inf\"} 3",
                "opsync_tests_time_seconds_bucket{le=\"1\"} 1", "opsync_tests_time_seconds_bucket{le=\"2\"} 2",
                "opsync_tests_time_seconds_count{} 3", "opsync_tests_time_seconds_sum{} 4.5",
            ],
            await LinesAsync(scrape, "opsync_tests_", accept));
    }

    [Fact]
    public async Task Excess_series_merge_into_an_overflow_series_and_Orleans_metrics_drop_per_silo_labels()
    {
        await using ServiceProvider services = new ServiceCollection().BuildServiceProvider();
        using PrometheusScrape scrape = new(services);
        using Meter ours = new("OpSync.Tests.Metrics"), orleans = new("Microsoft.Orleans");
        Counter<long> many = ours.CreateCounter<long>("opsync.tests.many"),
            pings = orleans.CreateCounter<long>("orleans-tests-pings");
        for (int i = 0; i < 2 * ExportedMeters.SeriesMax; i++)
        {
            many.Add(1, new KeyValuePair<string, object?>("number", i));
            pings.Add(
                1, new KeyValuePair<string, object?>("Destination", i),
                new KeyValuePair<string, object?>("silo", i), new KeyValuePair<string, object?>("kind", "direct"));
        }

        string[] series = [.. (await LinesAsync(scrape, "opsync_tests_many_total{")).Order(StringComparer.Ordinal)];
        Assert.Equal(ExportedMeters.SeriesMax + 1, series.Length);
        Assert.Equal($"opsync_tests_many_total{{otel_metric_overflow=\"true\"}} {ExportedMeters.SeriesMax}", series[^1]);
        Assert.Equal(
            [$"orleans_tests_pings_total{{kind=\"direct\"}} {2 * ExportedMeters.SeriesMax}"],
            await LinesAsync(scrape, "orleans_tests_pings_total{"));
    }

    /// <summary>Returns the scrape's lines that contain the given string, sorted.</summary>
    private static async Task<string[]> LinesAsync(PrometheusScrape scrape, string part, string accept = "")
    {
        using MemoryStream body = new();
        DefaultHttpContext context = new() { Request = { Headers = { Accept = accept } }, Response = { Body = body } };
        await scrape.HandleAsync(context);
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", context.Response.ContentType);
        return
        [
            .. Encoding.UTF8.GetString(body.ToArray()).Split('\n')
                .Where(l => l.Contains(part, StringComparison.Ordinal)).Order(StringComparer.Ordinal)
        ];
    }
}
