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
