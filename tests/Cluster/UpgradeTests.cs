using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using OpSync.Cluster.Kit;
using OpSync.ProcessKit;
using OpSync.ProcessKit.Deployments;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster;

/// <summary>The documented steps with the last release: the stop, the way back, and the refusals.</summary>
[Full(Part.Upgrade)]
public sealed class UpgradeTests(ClusterFixture fixture) : IAsyncLifetime
{
    private const string ShortSecret = "x";
    private const string StopAdvice = "Stop all silos and gateways, then start them all with one version";

    private readonly string _oldAddress = SmallCluster.FreeAddress();
    private readonly string _newAddress = SmallCluster.FreeAddress();
    private SmallCluster _cluster = null!;
    private ReleasedProgram _program = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string[] Released => _program.Launcher(_cluster.Temp["never"]);

    public async ValueTask InitializeAsync()
    {
        _cluster = await SmallCluster.CreateAsync(fixture.Postgres);
        _program = await ReleasedProgram.GetAsync(ReleasedProgram.LastRelease);
    }

    public ValueTask DisposeAsync()
    {
        _cluster?.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Cluster_with_a_short_secret_keeps_its_nodes_and_peer_IDs_through_the_stop_and_the_way_back()
    {
        await using Member oldSilo = new(_cluster.Silo(), Released) { Secret = ShortSecret };
        await using Member oldGateway = new(_cluster.Gateway(_oldAddress), Released) { Secret = "" };
        await Task.WhenAll(oldSilo.StartAsync(), oldGateway.StartAsync());
        await _cluster.AddNodeAsync(_oldAddress, "before");
        using X509Certificate2 dumped = await ReadMemberKeyAsync();
        string[] keys = await KeepPeerIdAsync();

        string[] check = ["upgrade-check", "--role", .. _cluster.Silo(), .. keys];
        string[] replaced = ["--cluster-secret", ClusterSecrets.First];
        string[] previous = ["--cluster-previous-secret", ShortSecret];
        await AssertPrintsAsync([.. check, "--cluster-secret", ShortSecret], 1, "must have at least 32 characters");
        await AssertPrintsAsync([.. check, .. replaced], 1, "No configured secret decrypts the stored settings of before");
        await AssertPrintsAsync([.. check, .. replaced, .. previous], 0, "still needed for before");
        await AssertNewMembersAreRefusedAsync();

        await Task.WhenAll(oldGateway.StopAsync(), oldSilo.StopAsync());
        await using Member silo = new([.. _cluster.Silo(), .. keys, .. previous]);
        await using Member gateway = new(_cluster.Gateway(_newAddress));
        await Task.WhenAll(silo.StartAsync(), gateway.StartAsync());
        await _cluster.UntilNodeIsReadAsync(_newAddress, "before");
        await _cluster.AddNodeAsync(_newAddress, "after");
        await AssertPrintsAsync([.. check, .. replaced, .. previous], 0, "No stored secret needs cluster.previousSecret");
        await TlsTests.RefusesAsync(_cluster.GatewayPort, SslStreamCertificateContext.Create(dumped, null, offline: true));
        string[] newKey = ["member-key", "new", "--postgres", _cluster.Database];
        await AssertReleaseRefusesAsync(newKey, "these silos are running");

        await Task.WhenAll(gateway.StopAsync(), silo.StopAsync());
        await AssertReleaseRefusesAsync(_cluster.Silo(), "opsync member-key new");
        (await Opsync.RunBehindAsync(Released, newKey)).ExpectExit(0);
        oldSilo.Secret = ClusterSecrets.First;
        oldSilo.ExtraArguments = keys;
        await Task.WhenAll(oldSilo.StartAsync(), oldGateway.StartAsync());
        await _cluster.UntilNodeIsReadAsync(_oldAddress, "before");
        await _cluster.UntilNodeIsReadAsync(_oldAddress, "after");
        await TlsTests.RefusesAsync(_cluster.GatewayPort, SslStreamCertificateContext.Create(dumped, null, offline: true));
    }

    /// <summary>Both versions trust the certificates, and no membership row reveals a gateway that still runs.</summary>
    [Fact]
    public async Task Members_of_both_versions_never_connect_with_cluster_tls_in_either_order_of_start()
    {
        using Certificates certificates = new(_cluster.Temp["tls"]);
        _cluster.More = certificates.Arguments;
        await using Member oldSilo = new(_cluster.Silo(), Released);
        await using Member oldGateway = new(_cluster.Gateway(_oldAddress), Released);
        await Task.WhenAll(oldSilo.StartAsync(), oldGateway.StartAsync());
        await _cluster.UntilReadyAsync(_oldAddress);
        await AssertNewMembersAreRefusedAsync();
        await AssertProtocolIsRefusedAsync(certificates.Current);

        await oldSilo.StopAsync();
        await using Member silo = new(_cluster.Silo());
        await using Member gateway = new(_cluster.Gateway(_newAddress)) { Secret = "" };
        await Task.WhenAll(silo.StartAsync(), gateway.StartAsync());
        await _cluster.UntilReadyAsync(_newAddress);
        Assert.False(await TestTime.UntilAsync(
            () => _cluster.IsReadyAsync(_oldAddress),
            isReady => isReady || silo.Said.Contains("start it with this version of OpSync", StringComparison.Ordinal)));
        await AssertReleaseRefusesAsync(_cluster.SecondSilo(), "silo-0 (contract 2");
        await AssertReleaseRefusesAsync(_cluster.Gateway(SmallCluster.FreeAddress()), "silo-0 (contract 2");

        await silo.StopAsync();
        await oldSilo.StartAsync();
        Assert.Equal(1, await gateway.WaitForExitAsync());
        Assert.Contains(StopAdvice, gateway.Said, StringComparison.Ordinal);
        await _cluster.UntilReadyAsync(_oldAddress);
    }

    [Fact]
    public async Task Schema_of_a_single_instance_opens_in_the_last_release_but_gives_its_silos_no_open_ports()
    {
        string[] up =
            ["up", .. _cluster.Common, "--data-dir", _cluster.Temp["up"], "--p2p-listen", "none", "--http-listen", _newAddress];
        await using Member current = new(up);
        await current.StartAsync();
        await _cluster.AddNodeAsync(_newAddress, "client");
        await current.StopAsync();

        await AssertReleaseRefusesAsync(_cluster.Silo(), "opsync member-key new");
        await using Member rolledBack = new(up, Released);
        await rolledBack.StartAsync();
        await _cluster.UntilNodeIsReadAsync(_newAddress, "client");
    }

    [Fact]
    public async Task Range_that_the_last_release_began_completes_after_the_stop()
    {
        SampleBlocks blocks = new(400);
        await using Deployment deployment = await Deployment.StartAsync(fixture.Postgres, blocks, peers: 3, silos: 2, _program);
        await deployment.AddNodeAsync("client");
        string range = await deployment.PostAsync();

        await deployment.UpgradeAsync(0, 1, 2);

        deployment.Hurry();
        Assert.True("complete" == (string?)(await deployment.EndAsync(range))["state"], await deployment.DescribeAsync(range));
        await deployment.AssertCompleteAsync();
        await deployment.SaysAsync("/v1/nodes/client", "\"name\":\"client\"");
    }

    private static async Task AssertPrintsAsync(string[] arguments, int exitCode, string expected)
    {
        Opsync.Result result = await Opsync.RunAsync([.. arguments, "--json"]);
        Assert.Contains(expected, result.ExpectExit(exitCode).Output, StringComparison.Ordinal);
    }

    /// <summary>Exports the silo's identity, and returns the arguments with which both versions use it.</summary>
    private async Task<string[]> KeepPeerIdAsync()
    {
        string directory = Directory.CreateDirectory(_cluster.Temp["keys"]).FullName;
        string[] before = ["env", $"OPSYNC_CLUSTER_SECRET={ShortSecret}"];
        string[] after = ["env", $"OPSYNC_CLUSTER_SECRET={ClusterSecrets.First}", $"OPSYNC_P2P_KEY_DIR={directory}"];
        string[] show = ["key", "show", "silo-0"];
        string peerId = (await Opsync.RunBehindAsync([.. before, .. Released], show)).ExpectExit(0).Output;

        string[] export = ["key", "export", "silo-0", "--out", Path.Combine(directory, "opsync-silo-0.key")];
        (await Opsync.RunBehindAsync(before, export)).ExpectExit(0);

        Assert.Equal(peerId, (await Opsync.RunBehindAsync(after, show)).ExpectExit(0).Output);
        Assert.Equal(peerId, (await Opsync.RunBehindAsync([.. after, .. Released], show)).ExpectExit(0).Output);
        return ["--p2p-key-dir", directory];
    }

    private async Task AssertNewMembersAreRefusedAsync()
    {
        foreach (string[] member in (string[][])[_cluster.SecondSilo(), _cluster.Gateway(_newAddress)])
        {
            string[] arguments = [.. member, "--cluster-secret", ClusterSecrets.First, "--cluster-previous-secret", ShortSecret];
            await AssertPrintsAsync(["upgrade-check", "--role", .. arguments], 0, StopAdvice);
            Assert.Contains(StopAdvice, (await Opsync.RunAsync(arguments)).ExpectExit(1).Error, StringComparison.Ordinal);
        }
    }

    private async Task AssertReleaseRefusesAsync(string[] arguments, string expected) => Assert.Contains(
        expected, (await Opsync.RunBehindAsync(Released, arguments)).ExpectExit(1).Error, StringComparison.Ordinal);

    /// <summary>Connects to the silo with a trusted certificate, and offers the protocol of this version.</summary>
    private async Task AssertProtocolIsRefusedAsync(X509Certificate2 trusted)
    {
        using TcpClient connection = new("127.0.0.1", _cluster.GatewayPort);
        await using SslStream stream = new(connection.GetStream());
        SslClientAuthenticationOptions options = new()
        {
            TargetHost = "opsync",
            ClientCertificateContext = SslStreamCertificateContext.Create(trusted, null, offline: true),
            RemoteCertificateValidationCallback = static (_, _, _, _) => true,
            ApplicationProtocols = [new SslApplicationProtocol($"opsync/{PostgresMembers.Contract}")],
        };
        Exception? refusal = await Record.ExceptionAsync(() => stream.AuthenticateAsClientAsync(options, Token));
        Assert.True(refusal is AuthenticationException or IOException, $"{refusal}");
    }

    /// <summary>Returns the key that every dump of the last release's database contains.</summary>
    private async Task<X509Certificate2> ReadMemberKeyAsync()
    {
        byte[]? stored = await PostgresStateRows.ReadAsync(
            new PostgresOptions { ConnectionString = _cluster.Database }, new StateKey("settings", "0", "memberKey"), Token);
        string text = Encoding.UTF8.GetString(stored!);
        return X509Certificate2.CreateFromPem(text, text);
    }
}
