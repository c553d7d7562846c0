using OpSync.Cluster.Kit;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>A cluster with neither <c>cluster.secret</c> nor <c>p2p.keyDir</c>.</summary>
[Long]
public sealed class KeylessClusterTests(ClusterFixture fixture)
{
    [Fact]
    public async Task Secret_of_a_node_is_refused_at_startup_and_by_command_and_both_errors_name_the_setting()
    {
        using TempDirectory temp = new();
        CancellationToken token = TestContext.Current.CancellationToken;
        await File.WriteAllBytesAsync(temp["rollup.json"], RollupConfig.Write(new SampleBlocks(1).Spec), token);
        await File.WriteAllTextAsync(temp["jwt.hex"], new string('a', 64), token);
        string[] common = ["--rollup", temp["rollup.json"], "--postgres", await fixture.Postgres.CreateDatabaseAsync()];
        string[] siloArguments =
        [
            "silo", .. common, "--data-dir", temp["data"], "--p2p-listen", "none", "--health-listen", FreeAddress(),
            "--cluster-address", "127.0.0.1", "--cluster-silo-port", $"{FreePort.Find()}",
            "--cluster-gateway-port", $"{FreePort.Find()}",
        ];
        string engine = $"http://{FreeAddress()}";
        string address = FreeAddress();

        Opsync.Result start = await Opsync.RunApartAsync([.. siloArguments, "--engine", engine, "--engine-jwt", temp["jwt.hex"]]);
        Assert.Contains("cluster.secret", start.ExpectExit(2).Error, StringComparison.Ordinal);

        await using Member silo = new(siloArguments);
        await using Member gateway = new(["gateway", .. common, "--http-listen", address, "--http-open-admin"]);
        await silo.StartAsync();
        await gateway.StartAsync();
        Opsync.Result added = await TestTime.UntilAsync(
            () => Opsync.RunAsync(
                "nodes", "add", "a", "--engine", engine, "--jwt-secret", temp["jwt.hex"], "--gateway", $"http://{address}"),
            static result => result.ExitCode == 0 || result.Error.Contains("cluster.secret", StringComparison.Ordinal),
            static result => result.Error);
        added.ExpectExit(1);
    }

    private static string FreeAddress() => $"127.0.0.1:{FreePort.Find()}";
}
