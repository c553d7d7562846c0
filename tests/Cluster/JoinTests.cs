using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Npgsql;
using OpSync.Cluster.Kit;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>A process that must not join a cluster exits immediately with one line of advice.</summary>
[Full(Part.Cluster)]
public sealed class JoinTests(ClusterFixture fixture) : IDisposable
{
    private readonly TempDirectory _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData("silo")]
    [InlineData("gateway")]
    public async Task Join_is_rejected_and_the_error_names_a_live_silo_of_an_incompatible_release(string role)
    {
        string connection = await MigrateAsync();
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(connection);
        await using NpgsqlCommand member = source.CreateCommand("""
            INSERT INTO orleansmembershipversiontable (deploymentid) VALUES ('opsync');
            INSERT INTO orleansmembershiptable (deploymentid, address, port, generation, siloname, hostname, status, proxyport, starttime, iamalivetime)
            VALUES ('opsync', '127.0.0.1', 11111, 1, 'silo-of-before', 'host', 3, 30000, now(), now())
            """);
        await member.ExecuteNonQueryAsync(Token);

        string line = await RefusalAsync(role, connection);

        Assert.Contains("silo-of-before (contract 0", line, StringComparison.Ordinal);
        Assert.Contains("Stop all silos and gateways", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("siloPort")]
    [InlineData("gatewayPort")]
    public async Task Port_used_by_another_silo_is_rejected_and_the_error_names_the_setting(string setting)
    {
        using Socket other = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        other.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);   // as Orleans listens
        other.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        other.Listen();
        int taken = ((IPEndPoint)other.LocalEndPoint!).Port;

        string line = await RefusalAsync(
            "silo", await MigrateAsync(), "--cluster-silo-port", Port("siloPort"), "--cluster-gateway-port", Port("gatewayPort"));

        Assert.Contains($"127.0.0.1:{taken}", line, StringComparison.Ordinal);
        Assert.Contains($"Set cluster.{setting}", line, StringComparison.Ordinal);

        string Port(string name) => (name == setting ? taken : FreePort.Find()).ToString(CultureInfo.InvariantCulture);
    }

    [Fact]
    public async Task Silo_that_fails_to_start_after_joining_marks_itself_dead_in_the_membership_table()
    {
        string connection = await MigrateAsync(), twice = $"/ip4/127.0.0.1/tcp/{FreePort.Find()}";

        // Binding the duplicate address fails only after the silo has joined the cluster.
        Opsync.Result result = await RunAsync("silo", connection, "--p2p-listen", twice, "--p2p-listen", twice);

        result.ExpectExit(1);
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(connection);
        await using NpgsqlCommand status = source.CreateCommand("SELECT status FROM orleansmembershiptable");
        Assert.Equal((int)SiloStatus.Dead, await status.ExecuteScalarAsync(Token));
    }

    private async Task<string> MigrateAsync()
    {
        string connection = await fixture.Postgres.CreateDatabaseAsync();
        await PostgresDatabase.MigrateAsync(new PostgresOptions { ConnectionString = connection }, Token);
        return connection;
    }

    /// <summary>Returns the single error line of a process that fails to start.</summary>
    private async Task<string> RefusalAsync(string role, string connection, params string[] more)
    {
        string[] deaf = role == "silo" ? ["--p2p-listen", "none"] : [];
        return Assert.Single((await RunAsync(role, connection, [.. deaf, .. more])).ExpectExit(1).Error.TrimEnd().Split('\n'));
    }

    private async Task<Opsync.Result> RunAsync(string role, string connection, params string[] more)
    {
        await File.WriteAllBytesAsync(_temp["rollup.json"], RollupConfig.Write(new SampleBlocks(1).Spec), Token);
        string[] own = role == "silo"
            ? ["--data-dir", _temp["data"], "--cluster-address", "127.0.0.1", "--health-listen", $"127.0.0.1:{FreePort.Find()}"]
            : ["--http-listen", $"127.0.0.1:{FreePort.Find()}"];
        return await Opsync.RunApartAsync(
            [
                role, "--rollup", _temp["rollup.json"], "--postgres", connection, "--cluster-secret", ClusterSecrets.First,
                "--log-level", "error", .. own, .. more,
            ]);
    }
}
