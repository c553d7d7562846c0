using System.Text.RegularExpressions;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Kit;

/// <summary>A command of the guide, and the output that the guide shows.</summary>
internal sealed record GuideStep(string Command, string Output);

/// <summary>The terminal sessions and programs of the guide's page on streams.</summary>
internal static partial class ClusterGuide
{
    private static readonly string Page = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "stream.md"));

    public static IReadOnlyList<GuideStep> Steps { get; } =
    [
        .. from block in ConsoleBlock().Matches(Page)
           from step in Step().Matches(block.Groups[1].Value)
           select new GuideStep(step.Groups["command"].Value, step.Groups["output"].Value),
    ];

    /// <summary>Returns the page's only code block in a language.</summary>
    public static string CodeOf(string language) => Assert.Single(
        Regex.Matches(Page, $"^```{language}\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)).Groups[1].Value;

    [GeneratedRegex(@"^```console\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ConsoleBlock();

    /// <summary>Indented lines continue a command.</summary>
    [GeneratedRegex(@"^\$ (?<command>.+(?:\n  .+)*)\n(?<output>(?:(?!\$ ).*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Step();
}
