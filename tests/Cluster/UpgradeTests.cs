using System.Text.Json.Nodes;
using OpSync.Cluster.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>
/// A rolling upgrade: silos of a released version and of the current build share a cluster during a range sync, and each serves
/// the grains it hosts.
/// </summary>
[Long]
public sealed class UpgradeTests(ClusterFixture fixture)
{
    private const int Silos = 2, Gateway = Silos, Step = 400;

    [Theory]
    [InlineData(new[] { 1, Gateway, 0 })]   // each gateway version meets both silo versions
    [InlineData(new[] { 0, 1, Gateway })]
    public async Task Silos_of_the_last_release_and_the_current_build_interoperate(int[] order)
    {
        ReleasedProgram program = await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease);
        SampleBlocks blocks = new(Step * order.Length);
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, peers: 3, Silos, program);
        await deployment.AddNodeAsync("client");
        foreach ((int i, int member) in order.Index())
        {
            // The range starts with one mix of versions and ends with the next.
            int first = blocks.Count - (Step * (i + 1)) + 1;
            string range = await deployment.PostAsync(first);
            await deployment.UpgradeAsync(member);
            JsonNode done = await deployment.EndAsync(range);
            Assert.True("complete" == (string?)done["state"], await deployment.DescribeAsync(range));
            string download = $"/v1/chains/{blocks.Spec.ChainId}/blocks?range={range}&from={first}&format=header";
            await deployment.SaysAsync(download, $"\"hash\":\"{blocks.Tip.Hash}\"");
            await deployment.SaysAsync("/v1/nodes/client", "\"name\":\"client\"");
            foreach (string path in (string[])["/v1/status", "/v1/peers", "/v1/blocked"]) await deployment.SaysAsync(path, "{\"");
        }

        await deployment.AssertCompleteAsync();
        await TestTime.UntilAsync(
            () => deployment.GetAsync("/v1/status"),
            static status => status["verdict"] is { } health
                && health["gateways"] is not null && health["otherGatewaysUnknown"] is null);
    }
}
