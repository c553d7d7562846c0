using System.Text.RegularExpressions;
using OpSync.Conventions.Sources;

namespace OpSync.Conventions.Documents;

/// <summary>Repository conventions for documents.</summary>
internal static partial class DocumentRules
{
    /// <summary>Returns the relative links in a Markdown file whose target file or heading does not exist.</summary>
    /// <param name="file">The document.</param>
    /// <param name="exists">Returns whether a path under the repository root exists.</param>
    /// <param name="textOf">Returns the content of another document by path.</param>
    public static IEnumerable<string> BrokenLinks(SourceFile file, Func<string, bool> exists, Func<string, string> textOf)
    {
        foreach (Match match in Link().Matches(Prose(file.Text)))
        {
            string[] target = Uri.UnescapeDataString(match.Groups[1].Value).Split('#', 2);
            if (HasScheme().IsMatch(target[0])) continue;
            string path = target[0].Length == 0
                ? file.Path
                : Path.GetRelativePath("/", Path.GetFullPath(Path.Combine("/", Path.GetDirectoryName(file.Path)!, target[0])));
            if (target[0].Length > 0 && !exists(path)) yield return $"{file.Path} links to {target[0]}, which does not exist.";
            else if (target.Length == 2 && path.EndsWith(".md", StringComparison.Ordinal)
                && !Anchors(target[0].Length == 0 ? file.Text : textOf(path)).Contains(target[1]))
                yield return $"{file.Path} links to #{target[1]}, which is no heading of {path}.";
        }
    }

    /// <summary>
    /// Returns the ADRs with an invalid name or a duplicate number. A withdrawn ADR leaves a gap in the numbering.
    /// </summary>
    public static IEnumerable<string> MisnumberedDecisions(IEnumerable<string> fileNames)
    {
        HashSet<string> numbers = [];
        foreach (string name in fileNames.Where(n => n != "README.md").Order(StringComparer.Ordinal))
        {
            Match match = DecisionName().Match(name);
            if (!match.Success) yield return $"The decision record {name} should be named NNNN-title.md, in lower case.";
            else if (!numbers.Add(match.Groups[1].Value)) yield return $"The decision record {name} has the number of another.";
        }
    }

    /// <summary>Returns the link anchors of a document's headings.</summary>
    private static IEnumerable<string> Anchors(string text) => Heading().Matches(Fence().Replace(text, ""))
        .Select(static m => NoAnchor().Replace(m.Groups[1].Value.Trim().ToLowerInvariant(), "").Replace(' ', '-'));

    /// <summary>Removes code blocks and inline code.</summary>
    private static string Prose(string text) => CodeBlock().Replace(text, "");

    [GeneratedRegex("^ {0,3}```.*?^ {0,3}```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();

    [GeneratedRegex("^#{1,6} (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex NoAnchor();

    [GeneratedRegex(@"^ {0,3}```.*?^ {0,3}```|`[^`\n]*`", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex("""\]\(\s*<?([^)\s>]+)>?(?:\s+"[^"]*")?\s*\)""")]
    private static partial Regex Link();

    [GeneratedRegex("^[a-zA-Z][a-zA-Z0-9+.-]*:")]
    private static partial Regex HasScheme();

    [GeneratedRegex(@"^(\d{4})-[a-z0-9]+(-[a-z0-9]+)*\.md$")]
    private static partial Regex DecisionName();
}
