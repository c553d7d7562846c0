using System.Text.RegularExpressions;
using OpSync.Cli.Help;
using OpSync.Codec.OpStack;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Help;

/// <summary>The page of built-in networks matches the program, and the examples match that page.</summary>
public sealed partial class NetworksPageTests
{
    /// <summary>The examples of <c>--help</c>, the manual's code blocks, and the shipped configuration files.</summary>
    private static readonly string[] AllExamples =
    [
        .. Examples.All.Values.SelectMany(static examples => examples),
        .. Read("docs", "*.md").Append(File.ReadAllText(RepositoryRoot.Combine("README.md")))
            .SelectMany(static page => CodeBlock().Matches(page)).Select(static m => m.Value),
        .. Read("deploy", "opsync.json"),
        .. Read("k8s/chart/examples", "*.yaml"),
    ];

    [Fact]
    public async Task Page_matches_the_built_in_networks()
    {
        string path = RepositoryRoot.Combine("docs", "reference", "networks.md");
        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
            await File.WriteAllTextAsync(path, NetworksPage.Render(), TestContext.Current.CancellationToken);

        Assert.True(
            await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken) == NetworksPage.Render(),
            $"docs/reference/networks.md is out of date. To regenerate it:\n{NetworksPage.Again}");
    }

    [Fact]
    public void Examples_name_only_built_in_networks()
    {
        string[] names = [.. AllExamples.SelectMany(static e => NetworkName().Matches(e)).Select(static m => m.Value)];

        Assert.NotEmpty(names);
        Assert.Empty(names.Except(SuperchainRegistry.Names));
    }

    /// <summary>An op-supernode serves each chain at the path of its ID.</summary>
    [Fact]
    public void Examples_give_a_network_with_interop_an_op_supernode_as_its_source()
    {
        (ulong ChainId, string Source)[] sources =
        [
            .. from network in NetworksPage.All
               where Networks.InteropTime(network.Chain) is not null
               from example in AllExamples
               where example.Contains(network.Name, StringComparison.Ordinal)
               from source in SourceUrl().Matches(example)
               select (network.Chain.ChainId, source.Groups[1].Value),
        ];

        Assert.NotEmpty(sources);
        Assert.All(sources, static s => Assert.EndsWith($"/{s.ChainId}", s.Source, StringComparison.Ordinal));
    }

    private static IEnumerable<string> Read(string directory, string pattern) =>
        Directory.GetFiles(RepositoryRoot.Combine(directory), pattern, SearchOption.AllDirectories).Select(File.ReadAllText);

    [GeneratedRegex("^```.*?^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"\b[a-z][a-z-]*-(?:mainnet|sepolia)\b")]
    private static partial Regex NetworkName();

    /// <summary>Matches a flag, a setting, or the first URL of <c>init</c>, except that of another OpSync's gateway.</summary>
    [GeneratedRegex("""(?:--source |\bsource"?: "?|opsync init (?:--observe )?)(http://(?![^\s"]*/rpc/)[^\s"]+)""")]
    private static partial Regex SourceUrl();
}
