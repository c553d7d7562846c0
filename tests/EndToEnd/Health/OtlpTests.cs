using System.Net;
using System.Net.Sockets;
using OpSync.EndToEnd.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Health;

/// <summary>Metrics and traces over OTLP, with a working and a failing collector.</summary>
public sealed class OtlpTests(SharedChains chains)
{
    [Full(Part.Program)]
    [Fact]
    public async Task Collector_receives_metrics_with_units_and_the_span_of_a_range()
    {
        ServedChain chain = await chains.MainnetAsync();
        using TempDirectory temp = new();
        await using OtlpReceiver collector = await OtlpReceiver.StartAsync();
        await using Service service = await StartAsync(chain, temp, collector.Address);
        string range = await FillAsync(service, chain);
        await collector.FirstSpans;

        Assert.Equal(0, await service.StopAsync());

        Assert.Equal(["opsync"], collector.Services.Keys);
        foreach ((string name, string unit) in new[]
        {
            ("opsync.chain.blocks", "{block}"), ("opsync.silo.budget.used", "By"),
            ("opsync.storage.commit.duration", "s"), ("opsync.gateway.block.bytes", "By"),
            ("http.server.request.duration", "s"),
        })
        {
            Assert.True(
                collector.Units.TryGetValue(name, out string? reported) && reported == unit,
                $"{name} has the unit '{reported}'; received: {string.Join(' ', collector.Units.Keys.Order())}");
        }

        OtlpReceiver.Span life = Assert.Single(collector.Spans, s => s.Name == "range");
        Assert.EndsWith(life.Attributes["opsync.range"].Text(1), range, StringComparison.Ordinal);
        Assert.Equal("Complete", life.Attributes["opsync.end"].Text(1));
        Assert.Equal((long)(chain.Last - chain.First + 1), life.Attributes["opsync.stored"].Whole(3));
        Assert.Equal(["first block durable"], life.Events);
        Assert.Contains(collector.Spans, s => s.Name == "store.commit");
        Assert.Contains(collector.Spans, s => s.Name.StartsWith("POST", StringComparison.Ordinal));

        // A request's path and query can contain a token.
        Assert.Equal(
            ["http.request.method", "http.response.status_code", "http.route"],
            collector.Spans.Where(static s => s.Attributes.ContainsKey("http.route"))
                .SelectMany(static s => s.Attributes.Keys).Distinct().Order(StringComparer.Ordinal));
    }

    [Full(Part.Program)]
    [Fact]
    public async Task Range_span_ends_as_interrupted_on_shutdown_and_the_next_silo_reports_a_new_span()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        ServedChain chain = await chains.SmallAsync();
        using TempDirectory temp = new();
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        await using OtlpReceiver collector = await OtlpReceiver.StartAsync();
        string[] common =
        [
            .. chain.Names, "--data-dir", temp["data"], "--postgres", await postgres.CreateDatabaseAsync(),
            "--peer", chain.Server.Address, "--p2p-peer-rate", "20", "--otlp-endpoint", collector.Address,
        ];
        await using Service service = await Service.StartAsync(common);
        string range = await service.PostRangeAsync(chain.First, chain.Last, chain.LastHash);
        long stored = (long)(await service.UntilAsync(range, static r => (long)r["stored"]! > 0))["stored"]!;
        await collector.FirstSpans;

        Assert.Equal(0, await service.StopAsync());

        OtlpReceiver.Span life = Assert.Single(collector.Spans, static s => s.Name == "range");
        Assert.Equal(("Interrupted", 1), (life.Attributes["opsync.end"].Text(1), life.Attributes["opsync.generation"].Whole(3)));
        Assert.InRange(life.Attributes["opsync.stored"].Whole(3), stored, (long)chain.Last - 1);
        collector.Units.Clear();
        await RunSiloAsync(common);

        // The silo may post ranges of its own.
        string id = life.Attributes["opsync.range"].Text(1);
        Assert.Equal(2, collector.Spans.Where(s => s.Name == "range" && s != life && s.Attributes["opsync.range"].Text(1) == id)
            .Min(static s => s.Attributes["opsync.generation"].Whole(3)));
        Assert.Equal(
            ("By", "s"), (collector.Units["opsync.silo.budget.used"], collector.Units["opsync.storage.commit.duration"]));
        Assert.DoesNotContain(collector.Units.Keys, static name => name.StartsWith("opsync.gateway", StringComparison.Ordinal));
    }

    [Full(Part.Program)]
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Service_completes_a_range_and_exits_cleanly_with_a_hung_or_unreachable_collector(bool listens)
    {
        ServedChain chain = await chains.MainnetAsync();
        using TempDirectory temp = new();
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();   // the OS accepts connections, but nothing responds
        string address = $"http://{silent.LocalEndpoint}";
        if (!listens) silent.Stop();
        await using Service service = await StartAsync(chain, temp, address);
        await FillAsync(service, chain);

        Assert.Equal(0, await service.StopAsync());
    }

    /// <summary>Runs a silo without a gateway until it has stored another block.</summary>
    private static async Task RunSiloAsync(string[] common)
    {
        await using Service silo = await Service.StartAsAsync(
            "silo",
            [
                .. common, "--p2p-listen", "none", "--health-listen", "127.0.0.1:0", "--cluster-address", "127.0.0.1",
                "--cluster-silo-port", $"{FreePort.Find()}", "--cluster-gateway-port", $"{FreePort.Find()}",
                "--cluster-secret", ClusterSecrets.First,
            ]);
        await TestTime.UntilAsync(
            () => silo.Http.GetStringAsync("/metrics", TestContext.Current.CancellationToken),
            static metrics => metrics.Contains("opsync_storage_blocks_total", StringComparison.Ordinal));
        Assert.Equal(0, await silo.StopAsync());
    }

    private static Task<Service> StartAsync(ServedChain chain, TempDirectory temp, string collector) =>
        Service.StartAsync(
            [.. chain.Names, "--data-dir", temp["data"], "--peer", chain.Server.Address, "--otlp-endpoint", collector]);

    private static async Task<string> FillAsync(Service service, ServedChain chain)
    {
        string range = await service.PostRangeAsync(chain.First, chain.Last, chain.LastHash);
        Assert.Equal("complete", (string?)(await service.UntilAsync(range, r => (string?)r["state"] != "running"))["state"]);
        return range;
    }
}
