using OpSync.Cluster.Kit;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary><c>doctor</c> checks that the silos exchange gossip, and agree on the heartbeat.</summary>
[Full(Part.Cluster)]
public sealed class SiloConnectionCheckTests(ClusterFixture fixture)
{
    [Fact]
    public async Task Blocked_P2P_between_silos_is_reported_until_it_is_unblocked()
    {
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, new SampleBlocks(10), peers: 0, silos: 2, isFast: false,
            more: ["--p2p-listen", "/ip4/127.0.0.1/tcp/0", "--signer", $"0x{1:x40}"]);

        await PeersAsync("block");
        await UntilReportedAsync(true);
        await PeersAsync("unblock");
        await UntilReportedAsync(false);

        // A command that times out on a busy machine may still take effect.
        Task PeersAsync(string command) => TestTime.UntilAsync(
            () => Opsync.RunAsync("peers", command, "127.0.0.1", "--gateway", $"http://127.0.0.1:{deployment.HttpPort}"),
            static result => result.ExitCode == 0 || result.Error.Contains("is not blocked", StringComparison.Ordinal));

        Task UntilReportedAsync(bool expected) => TestTime.UntilAsync(
            () => RunChecksAsync(deployment),
            checks => checks.Contains("P2P between silos", StringComparison.Ordinal) == expected, static checks => checks);
    }

    [Fact]
    public async Task Silo_without_the_heartbeat_of_another_is_named()
    {
        await using Deployment deployment = await Deployment.StartAsync(
            fixture.Postgres, new SampleBlocks(10), peers: 0, silos: 2, isFast: false);
        string before = await RunChecksAsync(deployment);
        Assert.DoesNotContain("heartbeat of the silos", before, StringComparison.Ordinal);

        await deployment.Silos[1].StopAsync();
        deployment.Silos[1].ExtraArguments = ["--alerts-heartbeat", $"http://127.0.0.1:{deployment.HttpPort}/healthz"];
        await deployment.Silos[1].StartAsync();

        await TestTime.UntilAsync(
            () => RunChecksAsync(deployment),
            static checks => checks.Contains("lack alerts.heartbeat, which others have: silo-0.", StringComparison.Ordinal));
    }

    private static async Task<string> RunChecksAsync(Deployment deployment) =>
        (await deployment.SendAsync("/v1/checks")).ToJsonString();
}
