using OpSync.Cluster.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// While the database or all silos are unavailable, the gateway reports the failed dependency to probes and callers.
/// </summary>
[Long]
public sealed class OutageTests(ClusterFixture fixture)
{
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

        await deployment.Silos[0].KillAsync();
        await deployment.SaysAsync(ready, "No silo has responded since 2");
        await deployment.SaysAsync("/v1/status", "No silo has responded since 2");
        await deployment.Silos[0].StartAsync();
        await deployment.SaysAsync(ready, "\"ok\":true");
    }
}
