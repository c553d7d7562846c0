using System.Text.Json.Nodes;
using OpSync.K8s.Manifests;
using OpSync.K8s.Settings;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Images;

/// <summary>Checks the compose files as Docker Compose resolves them. No container is started.</summary>
public sealed class StandaloneComposeTests
{
    private static readonly string Config =
        File.ReadAllText(RepositoryRoot.Combine("deploy", "standalone", "config", "opsync.json"));

    [Fact]
    public async Task Cluster_compose_file_is_accepted_by_docker_compose() =>
        Assert.Equal(5, (await ResolveServicesAsync("compose.yaml")).Count);

    [Fact]
    public async Task Configured_urls_point_to_ports_that_the_clients_open_for_the_same_chain()
    {
        JsonObject services = await ResolveServicesAsync("standalone/compose.yaml");
        JsonNode config = JsonNode.Parse(Config)!, chain = config["chains"]![0]!;
        string[] FlagsOf(string service) => [.. services[service]!["command"]!.AsArray().Select(static a => a!.ToString())];
        void AssertListens(string url, string server, params string[] flags) => Assert.Superset(
            new HashSet<string>([$"--{server}.addr=0.0.0.0", $"--{server}.port={new Uri(url).Port}", .. flags]),
            FlagsOf(new Uri(url).Host).ToHashSet());

        AssertListens($"{chain["source"]}", "rpc", $"--network={chain["network"]}");
        AssertListens($"{chain["endpoints"]![0]}", "http", "--http");
        string sourceEngine = FlagsOf("op-node").Single(static f => f.StartsWith("--l2=", StringComparison.Ordinal))[5..];
        AssertListens(sourceEngine, "authrpc", $"--chain={chain["network"]}");
        Assert.Equal(2, config["nodes"]!.AsArray().Count);
        Assert.All(Manifest.Items(config["nodes"]), node =>
        {
            AssertListens(
                $"{node["engine"]}", "authrpc", $"--chain={chain["network"]}", $"--authrpc.jwtsecret={node["jwtSecret"]}");
            AssertListens($"{node["rpc"]}", "http", "--http");
            string sidecar = services.Single(s => FlagsOf(s.Key).Contains($"--node={node["name"]}")).Key;
            Assert.Contains($"--rpc={node["rpc"]}", FlagsOf(sidecar));
            Assert.NotEqual(sourceEngine, $"{node["engine"]}");
        });

        // Only OpSync's P2P port is reachable from other machines.
        Assert.All(
            services.SelectMany(static s => Manifest.Items(s.Value!["ports"])).Where(static p => $"{p["target"]}" != "9223"),
            static p => Assert.Equal("127.0.0.1", $"{p["host_ip"]}"));
    }

    [Fact]
    public async Task Mounted_configuration_and_environment_pass_config_check()
    {
        JsonNode service = (await ResolveServicesAsync("standalone/compose.yaml"))["opsync"]!;

        string output = await ConfigCheck.RunAsync(
            [.. service["command"]!.AsArray().Select(static a => a!.ToString())],
            service["environment"]!.AsObject().ToDictionary(static v => v.Key, static v => $"{v.Value}"),
            Config,
            Manifest.Items(service["secrets"])
                .ToDictionary(static s => $"/run/secrets/{s["source"]}", static _ => new string('a', 64)));

        Assert.Equal(
            Manifest.Items(service["ports"]).Select(static p => (long)p["target"]!).ToHashSet(), ConfigCheck.Ports(output));
    }

    private static async Task<JsonObject> ResolveServicesAsync(string file)
    {
        string[] compose = Skip.FindTool("docker-compose") is null ? ["docker", "compose"] : ["docker-compose"];
        (int exitCode, string output) = await RunAsync("version", "--short");
        Skip.Unless(
            exitCode == 0 && !output.StartsWith("1.", StringComparison.Ordinal), "Docker Compose 2 or later is not installed.");
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["env"], $"""
            OPERATOR_HASH={new string('a', 64)}
            POSTGRES_PASSWORD=password
            CLUSTER_SECRET={new string('b', 64)}
            L1_RPC_URL=http://l1.example
            L1_BEACON_URL=http://beacon.example
            OP_RETH_IMAGE=op-reth
            OP_NODE_IMAGE=op-node
            """);
        (exitCode, output) = await RunAsync("--file", file, "--env-file", temp["env"], "config", "--format", "json");
        Assert.True(exitCode == 0, output);
        return JsonNode.Parse(output)!["services"]!.AsObject();

        Task<(int ExitCode, string Output)> RunAsync(params string[] arguments) =>
            JsEnvironment.RunAsync(compose[0], [.. compose[1..], .. arguments], RepositoryRoot.Combine("deploy"));
    }
}
