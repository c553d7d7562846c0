using System.Net;
using System.Net.Sockets;
using OpSync.Hosting.Cluster;
using OpSync.Libp2p.Identity;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Server;

/// <summary>Commands on a machine that runs only a silo, and therefore lacks the variables of the gateway's token.</summary>
public sealed class SiloCommandTests : IDisposable
{
    private const string ClusterSecret = "0f1e2d3c4b5a69788796a5b4c3d2e1f0";

    private readonly TempDirectory _temp = new();
    private readonly TcpListener _health = new(IPAddress.Loopback, 0);

    public SiloCommandTests()
    {
        _health.Start();
        File.WriteAllText(Config, $$"""
            {
              "dataDir": ".", "postgres": "Host=db;Database=opsync", "chains": [{ "network": "op-mainnet" }],
              "cluster": { "siloName": "silo-0", "secret": "{{ClusterSecret}}" },
              "health": { "listen": "{{_health.LocalEndpoint}}" },
              "http": {
                "listen": "127.0.0.1:{{FreePort.Find()}}",
                "tokens": [{ "name": "operator", "scopes": ["read"] }]
              }
            }
            """);
    }

    private string Config => _temp["opsync.json"];

    public void Dispose()
    {
        _health.Dispose();
        _temp.Dispose();
    }

    [Fact]
    public async Task Config_check_validates_for_the_running_role_unless_one_is_given()
    {
        Opsync.Result detected = (await Opsync.RunAsync("config", "check", "--config", Config)).ExpectExit(0);

        Assert.Contains("identity derived from cluster.secret", detected.Output, StringComparison.Ordinal);
        (await Opsync.RunAsync("config", "check", "--config", Config, "--role", "up")).ExpectExit(2);
    }

    [Fact]
    public async Task Status_advises_to_specify_a_gateway() => Assert.Contains(
        "only gateways serve the API", (await Opsync.RunAsync("status", "--config", Config)).Error, StringComparison.Ordinal);

    [Fact]
    public async Task Key_show_prints_the_derived_IDs()
    {
        Assert.Equal([DerivedId("silo-0")], await ShowAsync());
        Assert.Equal([DerivedId("silo-7"), DerivedId("silo-0")], await ShowAsync("silo-7", "silo-0"));
    }

    [Fact]
    public async Task Key_show_prints_an_existing_key_and_does_not_guess_the_IDs_of_other_silos()
    {
        Opsync.Result created = (await Opsync.RunAsync("key", "new", "--out", _temp["identity.key"])).ExpectExit(0);

        Assert.Equal([created.Output.Trim()], await ShowAsync("silo-0"));
        (await Opsync.RunAsync("key", "show", "--config", Config, "silo-1")).ExpectExit(2);
    }

    [Fact]
    public async Task Key_export_writes_the_derived_key_and_overwrites_no_file()
    {
        string[] export = ["key", "export", "silo-0", "--config", Config];
        Opsync.Result printed = (await Opsync.RunAsync(export)).ExpectExit(0);
        (await Opsync.RunAsync([.. export, "--out", _temp["identity.key"]])).ExpectExit(0);

        Assert.Equal(printed.Output, await File.ReadAllTextAsync(_temp["identity.key"], TestContext.Current.CancellationToken));
        Assert.Equal([DerivedId("silo-0")], await ShowAsync());
        (await Opsync.RunAsync([.. export, "--out", _temp["identity.key"]])).ExpectExit(2);
    }

    private static string DerivedId(string name)
    {
        using PeerIdentity identity = DerivedIdentity.Create(ClusterSecret, name);
        return identity.Id.ToString();
    }

    private async Task<string[]> ShowAsync(params string[] names) =>
        (await Opsync.RunAsync(["key", "show", "--config", Config, .. names])).ExpectExit(0).Output
            .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
