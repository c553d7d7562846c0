using System.Net;
using OpSync.Cluster.Kit;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// While the database or all silos are unavailable, the gateway reports the failed dependency to probes and callers.
/// </summary>
[Full(Part.Cluster)]
public sealed class OutageTests(ClusterFixture fixture)
{
    [Fact]
    public async Task Silo_that_starts_without_its_database_is_alive_and_unready_until_it_has_joined()
    {
        using TempDirectory temp = new();
        await File.WriteAllBytesAsync(temp["rollup.json"], RollupConfig.Write(new SampleBlocks(1).Spec));
        using HttpClient http = new() { BaseAddress = new Uri($"http://127.0.0.1:{FreePort.Find()}") };
        http.DefaultRequestHeaders.ConnectionClose = true;   // as the kubelet does
        await using Member silo = new(
        [
            "silo", "--rollup", temp["rollup.json"], "--postgres", await fixture.Postgres.CreateDatabaseAsync(),
            "--data-dir", temp["data"], "--p2p-listen", "none", "--health-listen", http.BaseAddress.Authority,
            "--cluster-address", "127.0.0.1", "--cluster-silo-port", $"{FreePort.Find()}",
            "--cluster-gateway-port", $"{FreePort.Find()}",
        ]);

        await fixture.Postgres.StopAsync();
        Task starting = silo.StartAsync();
        try
        {
            await TestTime.UntilAsync(
                () => Task.FromResult(silo.Said),
                log => starting.IsCompleted || log.Contains("waiting for its database", StringComparison.Ordinal));
            Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/healthz")).StatusCode);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync("/readyz/reads")).StatusCode);
        }
        finally
        {
            await fixture.Postgres.StartAgainAsync();
        }

        await starting;
        await TestTime.UntilAsync(() => http.GetAsync("/readyz/reads"), static response => response.IsSuccessStatusCode);
    }

    [Fact]
    public async Task Gateway_reports_the_unavailable_dependency_and_the_outage_start_until_it_recovers()
    {
        SampleBlocks blocks = new(10);
        string block = $"/v1/chains/{blocks.Spec.ChainId}/blocks/1?format=json", ready = "/readyz";
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, peers: 1, silos: 1);
        await deployment.EndAsync(await deployment.PostAsync());
        await deployment.SaysAsync(ready, "\"ok\":true");

        await fixture.Postgres.StopAsync();
        await deployment.SaysAsync(ready, "The database has not responded since 2");
        await deployment.SaysAsync(block, "The database has not responded since 2");
        await fixture.Postgres.StartAgainAsync();
        await deployment.SaysAsync(block, "executionPayload");
        foreach (string route in (string[])["blocks", "stream"])
        {
            string stream = $"/v1/chains/{blocks.Spec.ChainId}/{route}?from=1&to={blocks.Tip.Number}&format=json";
            await deployment.SaysAsync(stream, $"{blocks.Tip.Hash}");
        }

        await deployment.Silos[0].KillAsync();
        await deployment.SaysAsync(ready, "No silo has responded since 2");
        await deployment.SaysAsync("/v1/status", "No silo has responded since 2");
        await deployment.Silos[0].StartAsync();
        await deployment.SaysAsync(ready, "\"ok\":true");
    }
}
