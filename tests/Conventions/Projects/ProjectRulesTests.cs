using OpSync.Conventions.Sources;
using Xunit;

namespace OpSync.Conventions.Projects;

public class ProjectRulesTests
{
    [Fact]
    public void Cli_folders_have_no_import_cycles() => Faults.None(ProjectRules.FolderCycles(SourceTree.CSharp("src/Cli")));

    [Theory]
    [InlineData("using OpSync.Cli.A;", 3)]
    [InlineData("using OpSync.Hosting;", 0)]
    public void Import_cycle_through_three_folders_is_found(string last, int folders)
    {
        SourceFile[] files =
        [
            new("src/Cli/A/X.cs", "using OpSync.Cli.B;"),
            new("src/Cli/B/X.cs", "using OpSync.Cli.C;"), new("src/Cli/C/X.cs", last)
        ];
        Assert.Equal(folders, ProjectRules.FolderCycles(files).Count());
    }

    [Fact]
    public void Projects_have_only_allowed_references()
    {
        SourceFile[] projects = [.. SourceTree.Below("src", ".csproj")];
        Assert.NotEmpty(projects);
        Faults.None(projects.SelectMany(ProjectRules.ForbiddenArrows));
    }

    [Fact]
    public void Project_references_match_what_the_code_uses() => Faults.None(
        SourceTree.Below("src", ".csproj")
            .SelectMany(p => ProjectRules.HiddenArrows(p, SourceTree.CSharp(string.Join('/', p.Parts[..^1])))));

    [Fact]
    public void Solution_lists_every_project()
    {
        SourceFile solution = Assert.Single(SourceTree.All, f => f.Path == "OpSync.Orleans.sln");
        string[] projects =
            [.. new[] { "src", "tests", "bench" }.SelectMany(folder => SourceTree.Below(folder, ".csproj")).Select(f => f.Path)];
        Assert.NotEmpty(projects);
        Faults.None(ProjectRules.SolutionGaps(solution.Text, projects));
    }

    [Theory]
    [InlineData("Codec", "", true)]
    [InlineData("Codec", "<ProjectReference Include=\"../Sync/OpSync.Sync.csproj\" />", false)]
    [InlineData("Codec", "<PackageReference Include=\"Npgsql\" />", false)]
    [InlineData("Sync", "<ProjectReference Include=\"..\\Codec\\OpSync.Codec.csproj\" />", true)]
    [InlineData("Sync", "<PackageReference Include=\"Microsoft.Extensions.Logging.Abstractions\" />", false)]
    [InlineData("Sync", "<UsesOrleans>true</UsesOrleans>", false)]
    [InlineData("Contracts", "<UsesOrleans>true</UsesOrleans>", true)]
    [InlineData("Contracts", "<ProjectReference Include=\"../Grains/OpSync.Grains.csproj\" />", false)]
    [InlineData("Grains", "<ProjectReference Include=\"../Storage/OpSync.Storage.csproj\" />", false)]
    [InlineData("Gateway", "<ProjectReference Include=\"../Sync/OpSync.Sync.csproj\" />", false)]
    [InlineData("Silo", "<ProjectReference Include=\"../Gateway/OpSync.Gateway.csproj\" />", false)]
    [InlineData("Silo", "<ProjectReference Include=\"../../tests/TestKit/OpSync.TestKit.csproj\" />", false)]
    [InlineData("Silo", "<ProjectReference Include=\"../Modules/Heads/OpSync.Modules.Heads.csproj\" />", false)]
    [InlineData("Grains", "<ProjectReference Include=\"../Modules/Fleet/OpSync.Modules.Fleet.csproj\" />", false)]
    [InlineData("Modules/Fleet", "<ProjectReference Include=\"../Heads/OpSync.Modules.Heads.csproj\" />", true)]
    [InlineData("Modules/Heads", "<ProjectReference Include=\"../Fleet/OpSync.Modules.Fleet.csproj\" />", false)]
    [InlineData("Common", "", false)]
    public void Forbidden_reference_is_detected(string project, string content, bool allowed)
    {
        SourceFile file = new($"src/{project}/Project.csproj", $"<Project><ItemGroup>{content}</ItemGroup></Project>");
        Assert.Equal(allowed, !ProjectRules.ForbiddenArrows(file).Any());
    }

    [Theory]
    [InlineData("Codec", "using OpSync.Codec.Rlp;\nnamespace OpSync.Sync.Peers;", true)]
    [InlineData("Codec", "using OpSync.Codec.Rlp;\nOpSync.Storage.IStateStore store;", false)]
    [InlineData("Codec", "// OpSync.Codec", false)]
    public void Undeclared_or_unused_reference_is_detected(string named, string code, bool allowed)
    {
        SourceFile project = new(
            "src/Sync/OpSync.Sync.csproj",
            $"<Project><ProjectReference Include=\"../{named}/OpSync.{named}.csproj\" /></Project>");
        Assert.Equal(allowed, !ProjectRules.HiddenArrows(project, [new SourceFile("src/Sync/A.cs", code)]).Any());
    }

    [Fact]
    public void Missing_or_stale_solution_entry_is_detected()
    {
        const string Solution =
            "Project(\"{X}\") = \"A\", \"src\\A\\A.csproj\", \"{Y}\"\nProject(\"{X}\") = \"src\", \"src\", \"{Z}\"\n";
        Assert.Empty(ProjectRules.SolutionGaps(Solution, ["src/A/A.csproj"]));
        Assert.Single(ProjectRules.SolutionGaps(Solution, ["src/A/A.csproj", "src/B/B.csproj"]));
        Assert.Single(ProjectRules.SolutionGaps(Solution, []));
    }
}
