using System.Text.RegularExpressions;
using OpSync.Conventions.Sources;
using Xunit;

namespace OpSync.Conventions.Documents;

/// <summary>An example that relies on a built-in signer loses its gossip when the sequencer changes its key.</summary>
public sealed partial class ExampleChainTests
{
    [Fact]
    public void Deployment_that_follows_a_public_chain_sets_l1()
    {
        SourceFile[] examples = [.. SourceTree.Below("deploy", ".json").Where(static f => Network().IsMatch(f.Text))];

        Assert.NotEmpty(examples);
        Faults.None(examples.Where(static f => !L1().IsMatch(f.Text) && !GetsL1FromCompose(f))
            .Select(static f => $"{f.Path} follows a public chain. Set its l1."));
    }

    [Fact]
    public void Documented_example_that_follows_a_public_chain_sets_l1()
    {
        (string Path, string Code)[] examples =
        [
            .. from file in SourceTree.Below("docs", ".md").Concat(SourceTree.All.Where(static f => f.Path == "README.md"))
               from block in CodeBlock().Matches(file.Text)
               where Network().IsMatch(block.Value)
               select (file.Path, block.Value),
        ];

        Assert.NotEmpty(examples);
        Faults.None(examples.Where(static e => !L1().IsMatch(e.Code))
            .Select(static e => $"An example in {e.Path} follows a public chain. Set its l1: {e.Code}"));
    }

    /// <summary>A Compose file is next to the directory that it mounts.</summary>
    private static bool GetsL1FromCompose(SourceFile config)
    {
        string compose = string.Join('/', [.. config.Parts.SkipLast(2), "compose.yaml"]);
        return SourceTree.All.Any(f => f.Path == compose
            && f.Text.Contains($"source: ./{config.Parts[^2]},", StringComparison.Ordinal)
            && f.Text.Contains("OPSYNC_CHAINS_0_L1:", StringComparison.Ordinal));
    }

    [GeneratedRegex("""\bnetwork"?: |_NETWORK=|opsync (up|silo|init) .*--network""")]
    private static partial Regex Network();

    [GeneratedRegex("""\bl1"?: |_L1[=:]|--l1[ =]""")]
    private static partial Regex L1();

    [GeneratedRegex("^ {0,3}```.*?^ {0,3}```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}
