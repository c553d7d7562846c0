using System.Net.Security;
using OpSync.Cluster.Kit;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>A cluster without <c>cluster.tls</c>, whose members derive their TLS key from <c>cluster.secret</c>.</summary>
[Long]
public sealed class MemberAuthenticationTests(ClusterFixture fixture) : IAsyncLifetime
{
    private const string WrongSecret = "silos with another cluster.secret: silo-0";

    private readonly string _address = SmallCluster.FreeAddress();
    private SmallCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _cluster = await SmallCluster.CreateAsync(fixture.Postgres);

    public ValueTask DisposeAsync()
    {
        _cluster?.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Cluster_admits_only_the_holders_of_its_secret_and_a_member_with_another_one_says_so()
    {
        await using Member gateway = new(_cluster.Gateway(_address));
        await using Member silo = new(_cluster.Silo());
        Task starting = gateway.StartAsync();
        await gateway.UntilLoggedAsync("no schema yet");
        await silo.StartAsync();
        await starting;
        await _cluster.UntilReadyAsync(_address);

        using Certificates foreign = new(_cluster.Temp["foreign"]);
        foreach (int port in (int[])[_cluster.SiloPort, _cluster.GatewayPort])
        {
            await TlsTests.RefusesAsync(port, null);
            await TlsTests.RefusesAsync(port, SslStreamCertificateContext.Create(foreign.Current, null, offline: true));
        }

        string[] second = _cluster.Gateway(SmallCluster.FreeAddress());
        Assert.Contains("is required", (await Opsync.RunAsync(second)).ExpectExit(2).Error, StringComparison.Ordinal);
        foreach (string[] member in (string[][])[second, _cluster.SecondSilo()])
        {
            Opsync.Result refused = await Opsync.RunAsync([.. member, "--cluster-secret", ClusterSecrets.Second]);
            Assert.Contains(WrongSecret, refused.ExpectExit(1).Error, StringComparison.Ordinal);
        }

        // A gateway that was left running during a replacement cannot connect, and exits.
        await _cluster.AddNodeAsync(_address, "client");
        await silo.StopAsync();
        silo.Secret = ClusterSecrets.Second;
        silo.ExtraArguments = ["--cluster-previous-secret", ClusterSecrets.First];
        await silo.StartAsync();
        Assert.Equal(1, await gateway.WaitForExitAsync());
        Assert.Contains(WrongSecret, gateway.Said, StringComparison.Ordinal);

        Opsync.Result check = await Opsync.RunAsync(
            ["upgrade-check", "--role", .. _cluster.Silo(), "--cluster-secret", silo.Secret, .. silo.ExtraArguments, "--json"]);
        Assert.Contains("No stored secret needs cluster.previousSecret", check.ExpectExit(0).Output, StringComparison.Ordinal);
    }

    /// <summary>Orleans' own keepalive starts after 90 s. The kernel lists timers in hundredths of a second.</summary>
    [Full(Part.Cluster)]
    [Fact]
    public async Task Both_ends_of_a_connection_between_members_check_its_liveness_within_seconds()
    {
        const string established = "01", keepaliveTimer = "02:";
        await using Member silo = new(_cluster.Silo());
        await using Member gateway = new(_cluster.Gateway(_address));
        await silo.StartAsync();
        await gateway.StartAsync();
        await _cluster.UntilReadyAsync(_address);

        string port = $":{_cluster.GatewayPort:X4}";
        string[] timers = await TestTime.UntilAsync(
            async () => (await File.ReadAllLinesAsync("/proc/net/tcp", Token))
                .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(row => row[3] == established && row[1..3].Any(end => end.EndsWith(port, StringComparison.Ordinal)))
                .Select(static row => row[5]).ToArray(),
            static all => all.Length >= 2 && all.All(static t => t.StartsWith(keepaliveTimer, StringComparison.Ordinal)));

        Assert.All(timers, static t => Assert.InRange(Convert.ToInt32(t[3..], 16), 0, TcpLiveness.KeepaliveIdleSeconds * 100));
    }
}
