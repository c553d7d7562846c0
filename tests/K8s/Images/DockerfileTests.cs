using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OpSync.K8s.Charts;
using OpSync.K8s.Manifests;
using OpSync.TestKit;
using Xunit;

namespace OpSync.K8s.Images;

/// <summary>
/// Checks that the image is built from the repository and explicit base versions, and runs as an unprivileged user.
/// </summary>
public sealed partial class DockerfileTests
{
    private static readonly IReadOnlyList<Instruction> Image = Read("Dockerfile");

    [Theory]
    [InlineData("silo", "cluster", "opsync-silo")]
    [InlineData("gateway", "cluster", "opsync-gateway")]
    [InlineData("standalone", "", "opsync")]
    public void Dockerfile_stage_matches_the_user_ports_and_command_of_its_Kubernetes_pod(
        string role, string values, string workload)
    {
        Manifest pod = Chart.Workload(values, workload);
        JsonObject container = pod.Containers.Single();
        string user = $"{pod.Pod!["securityContext"]!["runAsUser"]}:{pod.Pod["securityContext"]!["runAsGroup"]}";

        Assert.Equal(user, Image.Last(i => i.Name == "USER").Text);
        Assert.Equal("""["/app/opsync"]""", Image.Single(i => i.Name == "ENTRYPOINT").Text);
        Assert.Equal("SIGTERM", Image.Single(i => i.Name == "STOPSIGNAL").Text);
        Assert.Subset(
            Image.Single(i => i.Name == "EXPOSE").Text.Split(' ').ToHashSet(),
            Manifest.Items(container["ports"])
                .Select(static p => p["containerPort"] + (p["protocol"] is null ? "" : "/udp")).ToHashSet());

        Instruction[] target = [.. Image.SkipWhile(i => i.Text != $"common AS {role}").Take(3)];
        Assert.Equal(["FROM", "HEALTHCHECK", "CMD"], target.Select(i => i.Name));
        Assert.Contains(
            role == "standalone" ? "\"health\", \"--reads\"" : $"\"health\", \"--role\", \"{role}\", \"--reads\"", target[1].Text,
            StringComparison.Ordinal);
        Assert.Equal(container["args"]!.ToJsonString(), JsonNode.Parse(target[2].Text)!.ToJsonString());
    }

    [Fact]
    public void Default_target_is_standalone() => Assert.Equal("common AS standalone", Image.Last(i => i.Name == "FROM").Text);

    [Fact]
    public void Deployments_use_the_image_tag_of_the_current_version()
    {
        string[] files =
        [
            .. Directory.GetFiles(RepositoryRoot.Combine("k8s"), "kustomization.yaml", SearchOption.AllDirectories),
            .. Directory.GetFiles(RepositoryRoot.Combine("deploy"), "compose.yaml", SearchOption.AllDirectories),
            Chart.PathOf("Chart.yaml"),
        ];
        IEnumerable<string> tags = files.SelectMany(f => Tag().Matches(File.ReadAllText(f))).Select(m => m.Groups[1].Value);

        Assert.Equal([typeof(DockerfileTests).Assembly.GetName().Version!.ToString(3)], tags.Distinct());
    }

    [Fact]
    public void Base_images_use_the_floating_major_version_tag_of_the_SDK_in_global_json()
    {
        Dictionary<string, string> arguments =
            Image.TakeWhile(i => i.Name == "ARG").Select(i => i.Text.Split('=')).ToDictionary(a => a[0], a => a[1]);
        string[] bases =
        [
            .. Image.Where(i => i.Name == "FROM" && !i.Text.StartsWith("common ", StringComparison.Ordinal))
                .Select(i => Variable().Replace(
                    i.Text.Split(' ').First(static t => !t.StartsWith('-')), m => arguments[m.Groups[1].Value])).Distinct(),
        ];
        string sdk = JsonNode.Parse(File.ReadAllText(RepositoryRoot.Combine("global.json")))!["sdk"]!["version"]!.ToString();
        string platform = sdk[..sdk.IndexOf('.', StringComparison.Ordinal)];

        Assert.Equal(["sdk", "aspnet"], bases.Select(b => b.Split('/', ':')[^2]));
        Assert.All(bases, b => Assert.EndsWith($":{platform}.0-resolute", b, StringComparison.Ordinal));
    }

    [Fact]
    public void Image_copies_only_existing_files_that_are_not_ignored()
    {
        string[] kept =
        [
            .. File.ReadAllLines(RepositoryRoot.Combine(".dockerignore")).Where(l => l.StartsWith('!')).Select(l => l[1..]),
        ];
        string[] sources =
        [
            .. Image.Where(i => i.Name == "COPY" && !i.Text.StartsWith("--from", StringComparison.Ordinal))
                .SelectMany(i => i.Text.Split(' ')[..^1]).Distinct(),
        ];

        Assert.Equal(kept.Order(StringComparer.Ordinal), sources.Order(StringComparer.Ordinal));
        Assert.All(sources, s => Assert.True(Path.Exists(RepositoryRoot.Combine(s)), s));

        // The files that every project imports must be copied, or the image would be built with different settings.
        Assert.All(
            Directory.GetFiles(RepositoryRoot.Directory, "Directory.*").Select(Path.GetFileName)
                .Where(f => f is not ("Directory.Build.rsp" or "Directory.Solution.targets")),
            f => Assert.Contains(f, sources));
    }

    [Fact]
    public void Dockerfile_ENV_and_ARG_lines_mention_no_secret() => Assert.All(
        Image.Where(i => i.Name is "ENV" or "ARG"), i => Assert.DoesNotMatch("(?i)(password|secret|token|key|postgres)", i.Text));

    private static IReadOnlyList<Instruction> Read(string name) =>
        Dockerfile.Read(File.ReadAllText(RepositoryRoot.Combine("deploy", name)));

    [GeneratedRegex(@"(?:newTag: |image: opsync:|appVersion: )([0-9.]+)")]
    private static partial Regex Tag();

    [GeneratedRegex(@"^\$\{([A-Z]+)\}$")]
    private static partial Regex Variable();
}
