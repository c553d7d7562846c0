using System.Xml.Linq;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using OpSync.Conventions.Sources;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Projects;

/// <summary>A plain <c>dotnet test</c> leaves out some projects, so a short test in one of them would never run.</summary>
public sealed class LongTestFolderTests
{
    [Fact]
    public void Projects_that_the_short_run_leaves_out_have_no_short_test()
    {
        XDocument targets = XDocument.Load(RepositoryRoot.Combine("Directory.Solution.targets"));
        string[] folders = targets.Descendants("LongTestFolder").Single().Attribute("Include")!.Value.Split(';');
        SourceFile[] files = [.. folders.SelectMany(static f => SourceTree.CSharp($"tests/{f}"))];

        Assert.NotEmpty(files);
        Faults.None(files.SelectMany(FindShortTests));
    }

    [Theory]
    [InlineData("class A { [Fact] void B() { } }", true)]
    [InlineData("class A { [Long] [Fact] void B() { } [Theory] void C() { } }", true)]
    [InlineData("[Long] class A { [Fact] void B() { } }", false)]
    public void Short_test_is_detected(string code, bool isFound) =>
        Assert.Equal(isFound, FindShortTests(new SourceFile("tests/A.cs", code)).Any());

    private static IEnumerable<string> FindShortTests(SourceFile file) => file.Nodes<MethodDeclarationSyntax>()
        .Where(static m => HasAttribute(m, "Fact", "Theory"))
        .Where(static m => !m.AncestorsAndSelf().OfType<MemberDeclarationSyntax>()
            .Any(static d => HasAttribute(d, "Long", "Full", "Trait")))
        .Select(m => $"{file.At(m)}: mark {m.Identifier} as [Long], or move it to a project with short tests.");

    private static bool HasAttribute(MemberDeclarationSyntax member, params string[] names) =>
        member.AttributeLists.SelectMany(static l => l.Attributes).Any(a => names.Contains($"{a.Name}"));
}
