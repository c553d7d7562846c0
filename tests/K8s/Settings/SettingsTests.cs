using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.K8s.Manifests;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Settings;

/// <summary>Checks that the program recognizes every variable, flag, file and port that the manifests give a container.</summary>
public sealed partial class SettingsTests
{
    private const string Connection = "Host=db.example;Database=opsync;Username=opsync";
    private static readonly string Hash = new('a', 64);

    [Theory]
    [InlineData("dev", "StatefulSet opsync-silo")]
    [InlineData("dev", "Deployment opsync-gateway")]
    [InlineData("prod", "StatefulSet opsync-silo")]
    [InlineData("prod", "Deployment opsync-gateway")]
    [InlineData("standalone", "StatefulSet opsync")]
    [InlineData("standalone-ha", "StatefulSet opsync")]
    public async Task Container_settings_are_valid_for_its_role(string overlay, string workload)
    {
        IReadOnlyList<Manifest> objects = Overlay.Render(overlay);
        JsonObject container = Assert.Single(objects.Single(o => o.ToString() == workload).Containers);
        string settings = Assert.Single(
            Assert.Single(objects, o => o.Kind == "ConfigMap").Node["data"]!.AsObject()).Value!.ToString();

        // Tokens must be mounted as files, because only files are updated in a running pod.
        Assert.DoesNotContain(Manifest.Within(container), n => n["secretKeyRef"]?["name"]?.ToString() == "opsync-tokens");
        Dictionary<string, string> files = SecretFiles(objects.Single(o => o.ToString() == workload), container);

        string output = await ConfigCheck.RunAsync(Arguments(container["args"]), Variables(container), settings, files);

        HashSet<long> ports = [.. Manifest.Items(container["ports"]).Select(p => p["containerPort"]!.GetValue<long>())];
        if (workload == "StatefulSet opsync-silo")
        {
            // Used only for Base chains. Defaults to the libp2p port plus 1, unless eth.basePort is set.
            long PortOf(string name) => Manifest.Items(container["ports"])
                .Single(p => p["name"]!.ToString() == name)["containerPort"]!.GetValue<long>();
            Assert.Equal(PortOf("libp2p") + 1, PortOf("discovery-base"));
            ports.Remove(PortOf("discovery-base"));
        }

        Assert.Equal(ports, ConfigCheck.Ports(output));
        if (workload == "StatefulSet opsync-silo")
            Assert.Contains("silo 'opsync-silo-0' at 10.1.2.3, ", output, StringComparison.Ordinal);
        if (workload == "StatefulSet opsync-silo")
            Assert.Contains("identity /etc/opsync-identity/opsync-silo-0.key", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pair_overlay_keeps_observe_mode_and_a_third_token_of_the_file()
    {
        IReadOnlyList<Manifest> objects = Overlay.Render("standalone-ha");
        JsonObject container = objects.SelectMany(o => o.Containers).Single();
        JsonNode settings = JsonNode.Parse($"{objects.Single(o => o.Kind == "ConfigMap").Node["data"]!["opsync.json"]}")!;
        settings["nodes"]![0]!["driver"] = "observe";
        settings["http"]!["tokens"]!.AsArray().Add(new JsonObject { ["name"] = "third", ["hash"] = Hash, ["scopes"] = "read" });

        string output = await ConfigCheck.RunAsync(
            Arguments(container["args"]), Variables(container), settings.ToJsonString(),
            SecretFiles(objects.Single(o => o.Pod is not null), container));

        Assert.Contains("observed execution client", output, StringComparison.Ordinal);
        Assert.Contains("4 tokens", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("silo-1")]
    [InlineData("gateway")]
    public async Task Compose_settings_are_valid_for_each_role(string name)
    {
        JsonNode service = Yaml.Read(
            await File.ReadAllTextAsync(RepositoryRoot.Combine("deploy", "compose.yaml")), "compose.yaml")["services"]![name]!;
        Dictionary<string, string> variables = service["environment"]!.AsObject()
            .ToDictionary(p => p.Key, p => Required().Replace(p.Value!.ToString(), Hash));
        variables["L1_RPC_URL"] = $"https://l1.example/{variables["L1_RPC_URL"]}";
        string settings = await File.ReadAllTextAsync(RepositoryRoot.Combine("deploy", "compose", "opsync.json"));

        string output = await ConfigCheck.RunAsync(Arguments(service["command"]), variables, settings);

        Assert.Subset(
            Images.Dockerfile.Read(await File.ReadAllTextAsync(RepositoryRoot.Combine("deploy", "Dockerfile")))
                .Where(i => i.Name == "EXPOSE").SelectMany(i => i.Text.Split(' ')).Select(p => long.Parse(p.Split('/')[0]))
                .ToHashSet(),
            ConfigCheck.Ports(output));
    }

    [Fact]
    public async Task Migration_job_needs_only_the_database_setting()
    {
        JsonObject container = Assert.Single(Overlay.Render("prod").Single(o => o.Kind == "Job").Containers);
        Dictionary<string, string> variables = Variables(container);

        // The command runs until it validates the connection string.
        variables["OPSYNC_POSTGRES"] = "Database=opsync";
        (_, _, string error) = await ConfigCheck.OpsyncAsync(Arguments(container["args"]), variables, Path.GetTempPath());

        Assert.Equal(["OPSYNC_POSTGRES"], variables.Keys);
        Assert.Contains("has no host", error, StringComparison.Ordinal);
    }

    /// <summary>Returns distinct contents for the files that a container gets from Secrets.</summary>
    internal static Dictionary<string, string> SecretFiles(Manifest workload, JsonObject container) => (
        from volume in workload.Volumes
        from mount in Manifest.Items(container["volumeMounts"])
        where mount["name"]!.ToString() == volume["name"]!.ToString()
        from item in Manifest.Within(volume).SelectMany(source => Manifest.Items(source["secret"]?["items"]))
        select $"{mount["mountPath"]}/{item["path"]}").Index().ToDictionary(f => f.Item, f => $"{f.Index + 1:x64}");

    private static string[] Arguments(JsonNode? args) => [.. args!.AsArray().Select(a => a!.ToString())];

    /// <summary>Returns the environment of the first pod.</summary>
    internal static Dictionary<string, string> Variables(JsonObject container)
    {
        Dictionary<string, string> variables = [];
        foreach (JsonObject variable in Manifest.Items(container["env"]))
        {
            string? value = variable["value"]?.ToString() ?? (variable["valueFrom"]!["fieldRef"]?["fieldPath"]?.ToString() switch
            {
                "metadata.name" => "opsync-silo-0",
                "status.podIP" => "10.1.2.3",
                _ => Connection,
            });
            variables[variable["name"]!.ToString()] = Reference().Replace(value, m => variables[m.Groups[1].Value]);
        }

        return variables;
    }

    [GeneratedRegex(@"\$\(([A-Z_0-9]+)\)")]
    private static partial Regex Reference();

    /// <summary>Matches a required shell variable.</summary>
    [GeneratedRegex(@"\$\{[A-Z_]+:\?[^}]+\}")]
    private static partial Regex Required();
}
