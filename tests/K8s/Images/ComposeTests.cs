using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Images;

/// <summary>Checks that the references in the local compose file resolve, and that it exposes no more than necessary.</summary>
public sealed class ComposeTests
{
    private static readonly JsonObject Compose = Yaml.Read(
        File.ReadAllText(RepositoryRoot.Combine("deploy", "compose.yaml")), "compose.yaml");

    private static JsonObject Services => Compose["services"]!.AsObject();

    [Fact]
    public void Every_referenced_service_volume_and_file_exists()
    {
        string[] waited = [.. Services.SelectMany(s => s.Value!["depends_on"] switch
        {
            JsonObject conditions => conditions.Select(c => c.Key),
            JsonArray names => names.Select(n => n!.ToString()),
            _ => [],
        })];
        JsonObject[] mounts = [.. Services.SelectMany(s => Manifest.Items(s.Value!["volumes"]))];
        string[] built = [.. Services.Where(s => s.Value!["build"] is not null).Select(s => s.Value!["image"]!.ToString())];

        Assert.Equal(5, Services.Count);
        Assert.All(waited, name => Assert.True(Services.ContainsKey(name), name));
        Assert.All(
            mounts.Where(m => m["type"]!.ToString() == "bind"),
            m => Assert.True(Path.Exists(RepositoryRoot.Combine("deploy", m["source"]!.ToString())), m.ToString()));
        Assert.Equal(
            Compose["volumes"]!.AsObject().Select(v => v.Key).Order(StringComparer.Ordinal),
            mounts.Where(m => m["type"]!.ToString() == "volume")
                .Select(m => m["source"]!.ToString()).Order(StringComparer.Ordinal));
        Assert.All(
            Services.Where(s => s.Value!["build"] is not null),
            s => Assert.True(File.Exists(RepositoryRoot.Combine(s.Value!["build"]!["dockerfile"]!.ToString()))));

        // One service builds the image for all OpSync services.
        string image = Assert.Single(built);
        Assert.All(
            Services, s => Assert.Equal(s.Key == "postgres" ? "postgres:17.12-bookworm" : image, s.Value!["image"]!.ToString()));
    }

    [Fact]
    public void Services_run_unprivileged_and_http_is_bound_to_loopback()
    {
        JsonObject[] ours = [.. Services.Where(s => s.Key != "postgres").Select(s => s.Value!.AsObject())];

        Assert.All(ours, s =>
        {
            Assert.True(s["read_only"]!.GetValue<bool>());
            Assert.Equal("""["ALL"]""", s["cap_drop"]!.ToJsonString());
            Assert.Equal("""["no-new-privileges:true"]""", s["security_opt"]!.ToJsonString());
        });
        Assert.All(Services, s => Assert.False(s.Value!.AsObject().ContainsKey("privileged")));
        Assert.Equal("""["127.0.0.1:8645:8645"]""", Services["gateway"]!["ports"]!.ToJsonString());
        Assert.False(Services["postgres"]!.AsObject().ContainsKey("ports"));
    }

    /// <summary>A silo advertises its container ports to peers. The next port up is for Base execution clients.</summary>
    [Fact]
    public void Silos_map_P2P_and_discovery_ports_to_the_same_host_port_numbers()
    {
        foreach ((string name, int port) in new[] { ("silo-1", 9223), ("silo-2", 9225) })
        {
            int next = port + 1;
            Assert.Equal(
                $"""["{port}:{port}","{port}:{port}/udp","{next}:{next}/udp"]""", Services[name]!["ports"]!.ToJsonString());
        }

        Assert.Equal("/ip4/0.0.0.0/tcp/9225", Services["silo-2"]!["environment"]!["OPSYNC_P2P_LISTEN"]!.ToString());
    }

    [Fact]
    public void Every_secret_comes_from_an_environment_variable() => Assert.All(
        Manifest.Within(Services).Where(o => o.ContainsKey("environment")).SelectMany(o => o["environment"]!.AsObject())
            .Where(v => v.Key is "POSTGRES_PASSWORD" or "OPSYNC_POSTGRES" || v.Key.EndsWith("_HASH", StringComparison.Ordinal)),
        v => Assert.Contains("${", v.Value!.ToString(), StringComparison.Ordinal));
}
