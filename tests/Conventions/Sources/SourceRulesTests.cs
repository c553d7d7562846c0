using System.Globalization;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Sources;

public class SourceRulesTests
{
    [Fact]
    public void Sources_have_no_conditional_compilation_directives() => Holds(SourceRules.Conditions, SourceTree.CSharp("src"));

    [Fact]
    public void Public_type_is_in_a_file_of_its_name_unless_nested_or_a_short_companion_type() =>
        Holds(SourceRules.PublicTypes, SourceTree.CSharp("src"));

    [Fact]
    public void Public_type_names_are_unique() => Faults.None(SourceRules.Namesakes(SourceTree.CSharp("src")));

    [Fact]
    public void Lines_are_within_the_editorconfig_limit()
    {
        string setting = File.ReadLines(RepositoryRoot.Combine(".editorconfig"))
            .First(l => l.StartsWith("max_line_length", StringComparison.Ordinal));
        int max = int.Parse(setting.Split('=')[1], CultureInfo.InvariantCulture);
        Holds(f => SourceRules.LongLines(f, max), SourceTree.All.Where(f => f.Path.EndsWith(".cs", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("12 45\n12 456\n", true)]
    [InlineData("12 45\n12 45", false)]
    [InlineData("  3456789", false)]
    [InlineData("\"\"\"\n12 456\n\"\"\"", false)]
    [InlineData("\"\"\"\n\"\"\"\n12 456", true)]
    public void Long_line_is_detected(string text, bool found) =>
        Finds(file => SourceRules.LongLines(file, max: 5), "src/X/A.cs", text, found);

    [Fact]
    public void Sources_have_no_unfinished_work_markers() => Holds(SourceRules.LeftOvers, SourceTree.CSharp("src"));

    [Fact]
    public void Pure_folders_use_no_clocks_threads_tasks_logging_or_sockets_outside_exempt_files() =>
        Assert.All(SourceRules.PureFolders, static folder => Holds(SourceRules.Impurities, SourceTree.CSharp(folder)));

    [Fact]
    public void Only_the_gate_builds_forkchoice_updates() =>
        Holds(SourceRules.UncheckedForkchoiceUpdates, SourceTree.CSharp("src"));

    [Theory]
    [InlineData("src/Sync/A.cs", true)]
    [InlineData("src/Sync/ForkchoiceGate.cs", false)]
    public void Forkchoice_update_outside_the_gate_is_detected(string path, bool found) =>
        Finds(SourceRules.UncheckedForkchoiceUpdates, path, "var a = new NodeStep.UpdateForkchoice(b, null, null);", found);

    [Fact]
    public void Sources_negate_no_nullable_comparison() =>
        Holds(SourceRules.NegatedNullableComparisons, SourceTree.CSharp("src"));

    [Theory]
    [InlineData("var a = !(b?.Number <= c);", true)]
    [InlineData("var a = !(c > b?.Number);", true)]
    [InlineData("var a = b is null || b.Number > c;", false)]
    public void Negated_nullable_comparison_is_detected(string text, bool found) =>
        Finds(SourceRules.NegatedNullableComparisons, "src/X/A.cs", text, found);

    [Fact]
    public void Lines_end_in_line_feeds() => Holds(SourceRules.LineEnds, SourceTree.All);

    [Fact]
    public void No_file_contains_machine_specific_paths() =>
        Holds(SourceRules.LocalPaths, SourceTree.All.Where(f => f.Parts[^1] != Self));

    private const string Self = nameof(SourceRulesTests) + ".cs";

    [Theory]
    [InlineData("src/Grains/A.cs", "#if ORLEANS\n#endif\n", true)]
    [InlineData("src/Codec/A.cs", "  #elif X\n", true)]
    [InlineData("src/Codec/A.cs", "// #if\n/*\n#if X\n*/ var a = \"#if\";\n", false)]
    [InlineData("src/Silo/A.cs", "#if ORLEANS\n", true)]
    public void Conditional_compilation_directive_is_detected(string path, string text, bool found) =>
        Finds(SourceRules.Conditions, path, text, found);

    [Theory]
    [InlineData("public class A { public class B { public enum C { } } }\nfile class D { }\ninternal class E { }", false)]
    [InlineData("public class B { }", true)]
    [InlineData("public sealed class A<T>;\npublic readonly record struct B(int X);", false)]
    [InlineData("public interface A;\npublic class B\n{\n", true, 31)]
    [InlineData("public interface A;\npublic class B\n{\n", false, 20)]
    [InlineData("internal class B { }", false)]
    [InlineData("/// <summary>a public class B</summary>\npublic enum A { X = 1 }", false)]
    [InlineData("public delegate Task<int> B(int x);", true)]
    public void Public_type_in_the_file_of_another_is_detected(string text, bool found, int lines = 0) =>
        Finds(
            SourceRules.PublicTypes, "src/X/A.cs",
            "namespace X;\n" + text + new string('\n', lines) + (lines > 0 ? "}" : ""), found);

    [Theory]
    [InlineData("X", "public class A;", false)]
    [InlineData("Y", "public class B;", false)]
    [InlineData("Y", "internal class A;", false)]
    [InlineData("Y", "public enum A { }", true)]
    public void Duplicate_public_type_name_is_detected(string folder, string type, bool found)
    {
        SourceFile[] files =
        [
            new("src/X/A.cs", "namespace X;\npublic partial class A;"), new($"src/{folder}/B.cs", $"namespace {folder};\n{type}")
        ];
        Assert.Equal(found, SourceRules.Namesakes(files).Any());
    }

    [Theory]
    [InlineData("// TODO later", true)]
    [InlineData("throw new NotImplementedException();", true)]
    [InlineData("// FIXME", true)]
    [InlineData("var TODOS = 1; // not a todo, no hacks", false)]
    public void Unfinished_work_marker_is_detected(string text, bool found) =>
        Finds(SourceRules.LeftOvers, "src/A.cs", text, found);

    [Theory]
    [InlineData("DateTime now;", true)]
    [InlineData("x = $\"{DateTimeOffset.UtcNow}\";", true)]
    [InlineData("x = \"Task\" + $\"File{range.Now}\";", false)]
    [InlineData("await Task.Delay(1);", true)]
    [InlineData("new Thread(x)", true)]
    [InlineData("private readonly ILogger<A> _log;", true)]
    [InlineData("using System.Net.Sockets;", true)]
    [InlineData("Task F();", true)]
    [InlineData("Task F();", false, "Fetching/IAsker.cs")]
    [InlineData("TimeProvider time;", true)]
    [InlineData("TimeProvider time;", false, "Fetching/ByteBudget.cs")]
    [InlineData("using System.Threading;\nvoid Step(DateTimeOffset now) { } // no Task.Delay, no Thread", false)]
    public void Clock_thread_task_logger_or_socket_use_in_the_Sync_project_is_detected(
        string text, bool found, string file = "Ranges/A.cs") =>
        Finds(SourceRules.Impurities, "src/Sync/" + file, text, found);

    [Theory]
    [InlineData("a\r\n", true)]
    [InlineData("a\n", false)]
    public void Carriage_return_is_detected(string text, bool found) => Finds(SourceRules.LineEnds, "a.md", text, found);

    [Theory]
    [InlineData("see /home/jane/x", true)]
    [InlineData("(/root/.nuget)", true)]
    [InlineData("C:\\Users\\jane", true)]
    [InlineData("https://example.org/home/x and src/work/x and $HOME/work/x", false)]
    public void Local_path_is_detected(string text, bool found) => Finds(SourceRules.LocalPaths, "a.md", text, found);

    private static void Holds(Func<SourceFile, IEnumerable<string>> rule, IEnumerable<SourceFile> files)
    {
        SourceFile[] checkedFiles = [.. files];
        Assert.NotEmpty(checkedFiles);
        Faults.None(checkedFiles.SelectMany(rule));
    }

    private static void Finds(Func<SourceFile, IEnumerable<string>> rule, string path, string text, bool found) =>
        Assert.Equal(found, rule(new SourceFile(path, text)).Any());
}
