using System.Text.Json.Nodes;
using OpSync.EndToEnd.Kit;
using OpSync.EndToEnd.Released;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Health;

/// <summary>Metrics keep the names, labels and bucket bounds that users' dashboards depend on.</summary>
public sealed class ScrapeTests(SharedChains chains)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60), Period = TimeSpan.FromMilliseconds(100);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Long]
    [Fact]
    public async Task Scrape_after_a_range_sync_has_every_released_metric_name_label_and_bucket_bound()
    {
        string text = await File.ReadAllTextAsync(ReleasedFiles.SurfaceFile("metrics.txt"), Token);
        string[] recorded = [.. Scrape.Shape(text)];
        ServedChain chain = await chains.MainnetAsync();
        using TempDirectory temp = new();
        await using Service service = await Service.StartAsync(
            [
                .. chain.Names, "--data-dir", temp["data"],
                "--peer", chain.Server.Address, "--set", "p2p.listen=/ip4/127.0.0.1/tcp/0"
            ]);
        string range = await service.PostRangeAsync(chain.First, chain.Last, chain.LastHash);
        await service.UntilAsync(range, static r => (string?)r["state"] == "complete");
        foreach (HttpRequestMessage request in new[]
        {
            new HttpRequestMessage(HttpMethod.Patch, "/v1/status"),   // rejected before it matches a route
            new HttpRequestMessage(HttpMethod.Post, "/rpc/10")
            {
                Content = JsonContent.Create(new JsonObject { ["jsonrpc"] = "2.0", ["id"] = 1, ["method"] = "eth_chainId" })
            },
        })
        {
            using HttpResponseMessage answer = await service.Http.SendAsync(request, Token);
        }

        // Some metrics are recorded shortly after the operation completes.
        long started = TimeProvider.System.GetTimestamp();
        using PeriodicTimer timer = new(Period);
        HashSet<string> shape;
        do shape = Scrape.Shape(await service.Http.GetStringAsync("/metrics", Token));
        while (Scrape.Missing(recorded, shape).Length > 0
            && TimeProvider.System.GetElapsedTime(started) < WaitTimeout && await timer.WaitForNextTickAsync(Token));

        if (Surface.IsRecording) await Surface.RecordAsync("metrics.txt", await service.Http.GetStringAsync("/metrics", Token));
        Assert.True(recorded.Length > 100);
        Assert.Empty(Scrape.Missing(recorded, shape));
        Assert.Contains("orleans_catalog_activations{grain_type}", shape);
    }
}
