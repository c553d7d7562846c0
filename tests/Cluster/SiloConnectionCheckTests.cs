using OpSync.Cluster.Kit;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary><c>doctor</c> checks that the silos exchange gossip.</summary>
[Long]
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

        async Task PeersAsync(string command) =>
            (await Opsync.RunAsync("peers", command, "127.0.0.1", "--gateway", $"http://127.0.0.1:{deployment.HttpPort}"))
            .ExpectExit(0);

        Task UntilReportedAsync(bool expected) => TestTime.UntilAsync(
            async () => (await deployment.SendAsync("/v1/checks")).ToJsonString(),
            checks => checks.Contains("P2P between silos", StringComparison.Ordinal) == expected, static checks => checks);
    }
}
