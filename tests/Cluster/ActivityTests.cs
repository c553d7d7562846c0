using System.Text.Json.Nodes;
using OpSync.Cluster.Kit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>The status shows which member of a cluster does which work.</summary>
[Full(Part.Cluster)]
public sealed class ActivityTests(ClusterFixture fixture, ITestOutputHelper output)
{
    private const int Peers = 3;

    [Fact]
    public async Task Status_shows_the_work_of_each_member_and_blames_a_killed_silo_instead_of_the_store()
    {
        SampleBlocks blocks = new(3_000);
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, Peers, silos: 2, isFast: false);
        foreach (RecordingPeer peer in deployment.Peers) peer.Latency = TimeSpan.FromSeconds(2);   // keeps the range open
        string path = $"/v1/ranges/{await deployment.PostAsync()}";

        JsonNode range = await TestTime.UntilAsync(
            () => deployment.GetAsync(path),
            static r => r["shares"]!.AsArray().Count > 0 && (long)r["stages"]!["requested"]! > 0);
        JsonNode health = await UntilHealthAsync(deployment, static h => h["gateways"] is not null
            && h["otherGatewaysUnknown"] is null
            && Sum(h, "ranges") == 1 && Sum(h, "peers") == Peers && Sum(h, "bytesPerSecond") > 0);

        JsonArray silos = health["silos"]!.AsArray();
        string[] names = [.. silos.Select(static s => (string)s!["name"]!)];
        Assert.Equal((string?)range["silo"], (string?)silos.Single(static s => (int?)s!["activity"]?["ranges"] == 1)!["name"]);
        Assert.Equal(blocks.Count, range["stages"]!.AsObject().Sum(static stage => (int)stage.Value!));
        Assert.All(range["shares"]!.AsArray(), share => Assert.Contains((string)share!["silo"]!, names));
        JsonArray peers = (await deployment.GetAsync("/v1/peers"))["items"]!.AsArray();
        Assert.All(peers, peer => Assert.Contains((string)peer!["silo"]!, names));
        JsonNode gateway = Assert.Single(health["gateways"]!.AsArray())!;
        Assert.Equal(($"127.0.0.1:{deployment.HttpPort}", 0), ((string?)gateway["address"], (int)gateway["openStreams"]!));

        await deployment.Silos[0].KillAsync();
        HashSet<string> headlines = [];
        health = await UntilHealthAsync(deployment, h =>
        {
            headlines.Add((string)h["text"]!);
            return h["silos"]?.AsArray().Any(static s => (string?)s!["state"] == "lost") == true;
        });

        output.WriteLine(string.Join('\n', headlines));
        Assert.All(headlines, static text => Assert.DoesNotMatch("store|database", text));
        Assert.Null(health["silos"]!.AsArray().Single(static s => (string?)s!["state"] == "lost")!["activity"]);
    }

    private static async Task<JsonNode> UntilHealthAsync(Deployment deployment, Func<JsonNode, bool> condition)
    {
        JsonNode status = await TestTime.UntilAsync(
            () => deployment.GetAsync("/v1/status"), s => s["verdict"] is { } health && condition(health));
        return status["verdict"]!;
    }

    private static double Sum(JsonNode health, string member) =>
        health["silos"]?.AsArray().Sum(silo => (double?)silo!["activity"]?[member] ?? 0) ?? 0;
}
