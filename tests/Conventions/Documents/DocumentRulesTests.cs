using OpSync.Conventions.Sources;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Documents;

public class DocumentRulesTests
{
    [Fact]
    public void Relative_links_resolve() =>
        Faults.None(SourceTree.All
            .Where(f => f.Path.EndsWith(".md", StringComparison.Ordinal))
            .SelectMany(f => DocumentRules.BrokenLinks(
                f, path => Path.Exists(RepositoryRoot.Combine(path)), path => File.ReadAllText(RepositoryRoot.Combine(path)))));

    [Fact]
    public void Decision_records_are_numbered() =>
        Faults.None(DocumentRules.MisnumberedDecisions(SourceTree.Below("docs/internals/adr", ".md").Select(f => f.Parts[^1])));

    [Theory]
    [InlineData("[a](b.md)", true)]
    [InlineData("# Here\n[a](b.md#a-part-of-b) and [c](#here) and ![i](../img/x.png \"title\")", true)]
    [InlineData("[a](b.md#part)", false)]
    [InlineData("[a](#here)\n```sh\n# here\n```", false)]
    [InlineData("[a](https://example.org/x) [m](mailto:x@example.org)", true)]
    [InlineData("[a](missing.md)", false)]
    [InlineData("[a](b.md) [c](../missing.md#part)", false)]
    [InlineData("`[a](missing.md)`\n\n```md\n[a](missing.md)\n```\n", true)]
    [InlineData("```md\n[a](missing.md)\n```\n[a](missing.md)", false)]
    public void Broken_link_is_detected(string text, bool whole) =>
        Assert.Equal(whole, !DocumentRules.BrokenLinks(
            new SourceFile("docs/a.md", text), p => p is "docs/b.md" or "img/x.png", _ => "## A part of `b`\n").Any());

    [Theory]
    [InlineData("0001-one.md 0002-two.md README.md", true)]
    [InlineData("", true)]
    [InlineData("0001-one.md 0003-three.md", true)]
    [InlineData("0001-one.md 0001-other.md", false)]
    [InlineData("one.md", false)]
    [InlineData("0001-One.md", false)]
    public void Decision_record_with_an_invalid_file_name_or_duplicate_number_is_detected(string names, bool whole) =>
        Assert.Equal(whole, !DocumentRules.MisnumberedDecisions(names.Split(' ', StringSplitOptions.RemoveEmptyEntries)).Any());
}
