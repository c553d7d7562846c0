using System.Globalization;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Tidy.Sources;

public class SourceRulesTests
{
    [Fact]
    public void Sources_have_no_conditional_code() => Holds(SourceRules.Conditions, SourceTree.CSharp("src"));

    [Fact]
    public void Namespaces_follow_folders() =>
        Holds(SourceRules.Namespaces, SourceTree.CSharp("src").Concat(SourceTree.CSharp("tests")));

    [Fact]
    public void Public_types_have_files_of_their_own() => Holds(SourceRules.PublicTypes, SourceTree.CSharp("src"));

    [Fact]
    public void Public_types_have_names_of_their_own() => Faults.None(SourceRules.Namesakes(SourceTree.CSharp("src")));

    [Fact]
    public void Source_files_stay_short() => Holds(SourceRules.Length, SourceTree.CSharp("src"));

    /// <summary>OPSYNC_WRITE_DOCS=1 writes down how many there are, once there are fewer.</summary>
    [Fact]
    public void New_lines_keep_to_the_limit_of_the_editorconfig()
    {
        string record = RepositoryRoot.Combine("tests", "Tidy", "Sources", "long-lines.txt");
        int max = int.Parse(
            File.ReadLines(RepositoryRoot.Combine(".editorconfig")).First(l => l.StartsWith("max_line_length", StringComparison.Ordinal)).Split('=')[1],
            CultureInfo.InvariantCulture);
        IEnumerable<SourceFile> files = SourceTree.All.Where(f => f.Path.EndsWith(".cs", StringComparison.Ordinal));
        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1")
        {
            File.WriteAllLines(record, files.Select(f => (f.Path, Long: f.Text.Split('\n').Count(l => l.Length > max))).Where(f => f.Long > 0).Select(f => $"{f.Long} {f.Path}"));
            return;
        }

        Dictionary<string, int> known = File.ReadLines(record).Select(l => l.Split(' ', 2)).ToDictionary(l => l[1], l => int.Parse(l[0], CultureInfo.InvariantCulture));
        Faults.None(files.SelectMany(f => SourceRules.LongLines(f, max, known.GetValueOrDefault(f.Path))));
    }

    [Theory]
    [InlineData("12345\n1234567\n123456789\n", 1, true)]
    [InlineData("12345\n1234567\n123456789\n", 2, false)]
    [InlineData("12345\n12345", 0, false)]
    public void Long_line_is_found(string text, int known, bool found) =>
        Finds(file => SourceRules.LongLines(file, max: 5, known), "src/X/A.cs", text, found);

    [Fact]
    public void Source_has_no_left_overs() => Holds(SourceRules.LeftOvers, SourceTree.CSharp("src"));

    [Fact]
    public void Sync_is_pure() => Holds(SourceRules.Impurities, SourceTree.CSharp("src/Sync"));

    [Fact]
    public void Nobody_but_the_chain_knows_how_fast_its_blocks_come() => Holds(SourceRules.BlockPaces, SourceTree.CSharp("src"));

    [Theory]
    [InlineData("private const ulong BlockSeconds = 2;", true)]
    [InlineData("static readonly TimeSpan BlockTime = TimeSpan.FromSeconds(2);", true)]
    [InlineData("public int SlotMilliseconds { get; init; } = 2_000;", true)]
    [InlineData("ulong late = (now - block.Timestamp) / 2;", true)]
    [InlineData("ulong next = head.Timestamp + 2;", true)]
    [InlineData("/// <summary>12 hours at one block a second.</summary>\nconst int DepthMax = 43_200;", true)]
    [InlineData("const int Kept = 128;   // a block every 2 s: four minutes", true)]
    [InlineData("ulong kept = chain.BlocksIn(TimeSpan.FromHours(12), head.Number);", false)]
    [InlineData("ulong next = head.Timestamp + distance;", false)]
    [InlineData("BlockTime = surrogate.BlockTime,", false)]
    [InlineData("/// <summary>Blocks per second that a peer grants.</summary>", false)]
    [InlineData("const ulong BlockSeconds = 2;", false, "src/Demo/A.cs")]
    public void Constant_that_stands_for_the_pace_of_a_chain_is_found(string text, bool found, string path = "src/Sync/A.cs") =>
        Finds(SourceRules.BlockPaces, path, text, found);

    [Fact]
    public void Nobody_measures_by_the_time_of_day() => Holds(SourceRules.TimesOfDay, SourceTree.CSharp("src"));

    [Theory]
    [InlineData("void F(DateTimeOffset now) { if (now - _movedAt > Max) return; }", true)]
    [InlineData("bool IsDue => _restsUntil > time.GetUtcNow();", true)]
    [InlineData("bool IsSilent => time.GetUtcNow() - doing.Since >= Max;", true)]
    [InlineData("void F(TimeSpan now) { if (now - _movedAt > Max) return; }", false)]
    [InlineData("TimeSpan Age(DateTimeOffset now) => now - chain.TimeOf(head);", false)]
    [InlineData("void F(DateTimeOffset now) { if (now - _movedAt > Max) return; }", true, "src/Sync/Nodes/A.cs")]
    [InlineData("void F(Instant now) { if (now - _movedAt > Max) return; }", false, "src/Sync/Nodes/A.cs")]
    public void Pause_by_the_time_of_day_is_found(string text, bool found, string path = "src/Silo/A.cs") =>
        Finds(SourceRules.TimesOfDay, path, text, found);

    [Fact]
    public void Nobody_takes_one_clock_for_the_other() => Holds(SourceRules.MixedClocks, SourceTree.CSharp("src"));

    [Theory]
    [InlineData("feed.Next(tip, (Instant)time.GetUtcNow());", true)]
    [InlineData("var now = new SteadyTimeProvider(time).GetUtcNow();", true)]
    [InlineData("var since = status.Since.TimeOfDay(default);", true)]
    [InlineData("var since = _steady.TimeOfDay(status.Since);", false)]
    public void Clock_that_is_taken_for_the_other_is_found(string text, bool found) =>
        Finds(SourceRules.MixedClocks, "src/Grains/A.cs", text, found);

    [Fact]
    public void Loops_that_must_go_on_do_so() => Holds(SourceRules.EndlessLoops, SourceTree.CSharp("src"));

    [Theory]
    [InlineData("using PeriodicTimer timer = new(Period, time);", true)]
    [InlineData("while (!stop.IsCancellationRequested) await LookAsync();", true)]
    [InlineData("while (!_stop.Token.IsCancellationRequested) await LookAsync();", true)]
    [InlineData("while (!stop.IsCancellationRequested && IsWanted) await LookAsync();", true)]
    [InlineData("class A(int x) : BackgroundService { }", true)]
    [InlineData("class A(int x) : BackgroundService { Task F() => Loop.EveryAsync(Period, time, Look, Tell, stop); }", false)]
    [InlineData("while (open > 0 && !stop.IsCancellationRequested) open--;", false)]
    [InlineData("while (!stop.IsCancellationRequested) await LookAsync();", false, "src/Model/Loop.cs")]
    [InlineData("async Task F() { while (true) await LookAsync(); }", true)]
    [InlineData("async Task F() { while (true) { if (stop.IsCancellationRequested) return; await LookAsync(); } }", true)]
    [InlineData("async Task F() { for (int i = 0; ; i++)\n{ await LookAsync(i); } }", true)]
    [InlineData("async Task F() { while (true) { if (await LookAsync()) return; } }", false)]
    [InlineData("async Task F() { while (true) await A(); } Task G() => Loop.EveryAsync(P, t, _ => F(), T, s);", false)]
    [InlineData("async Task F() { while (true) await A(); } Task G() => Loop.EveryAsync(P, t, _ => H(), T, s);", true)]
    [InlineData("async Task F() { while (true) await A(); } Task K(W w) => Loop.EveryAsync(w); Task G() => K(F);", false)]
    public void Loop_that_ends_with_any_exception_is_found(string text, bool found, string path = "src/Silo/A.cs") =>
        Finds(SourceRules.EndlessLoops, path, text, found);

    [Fact]
    public void Lines_end_in_line_feeds() => Holds(SourceRules.LineEnds, SourceTree.All);

    [Fact]
    public void Nothing_names_paths_of_one_machine() => Holds(SourceRules.LocalPaths, SourceTree.All.Where(f => f.Parts[^1] != Self));

    private const string Self = nameof(SourceRulesTests) + ".cs";

    [Theory]
    [InlineData("src/Grains/A.cs", "#if ORLEANS\n#endif\n", true)]
    [InlineData("src/Codec/A.cs", "  #elif X\n", true)]
    [InlineData("src/Codec/A.cs", "// #if\n/*\n#if X\n*/ var a = \"#if\";\n", false)]
    [InlineData("src/Silo/A.cs", "#if ORLEANS\n", true)]
    public void Conditional_code_is_found(string path, string text, bool found) =>
        Finds(SourceRules.Conditions, path, text, found);

    [Theory]
    [InlineData("src/Codec/Ssz/A.cs", "namespace OpSync.Codec.Ssz;\npublic class A;\n", false)]
    [InlineData("src/Codec/A.cs", "namespace OpSync.Codec;\npublic class A;\n", false)]
    [InlineData("src/Codec/Ssz/A.cs", "namespace OpSync.Codec;\npublic class A;\n", true)]
    [InlineData("src/Codec/Ssz/A.cs", "public class A;\n", true)]
    [InlineData("src/Codec/Ssz/A.cs", "namespace OpSync.Codec.Ssz\n{\npublic class A;\n}\n", false)]
    [InlineData("tests/Codec.Tests/Ssz/A.cs", "namespace OpSync.Codec.Tests.Ssz;\n", false)]
    [InlineData("src/Cli/Program.cs", "return await Main();\n", false)]
    [InlineData("src/Silo/Core/A.cs", "namespace Orleans.Runtime;\nclass A;\n", true)]
    public void Namespace_of_another_folder_is_found(string path, string text, bool found) =>
        Finds(SourceRules.Namespaces, path, text, found);

    [Theory]
    [InlineData("public class A { public class B { public enum C { } } }\nfile class D { }\ninternal class E { }", false)]
    [InlineData("public class B { }", true)]
    [InlineData("public sealed class A<T>;\npublic readonly record struct B(int X);", false)]
    [InlineData("public interface A;\npublic class B\n{\n", true, 31)]
    [InlineData("public interface A;\npublic class B\n{\n", false, 20)]
    [InlineData("internal class B { }", false)]
    [InlineData("/// <summary>a public class B</summary>\npublic enum A { X = 1 }", false)]
    [InlineData("public delegate Task<int> B(int x);", true)]
    public void Public_type_in_the_file_of_another_is_found(string text, bool found, int lines = 0) =>
        Finds(SourceRules.PublicTypes, "src/X/A.cs", "namespace X;\n" + text + new string('\n', lines) + (lines > 0 ? "}" : ""), found);

    [Theory]
    [InlineData("X", "public class A;", false)]
    [InlineData("Y", "public class B;", false)]
    [InlineData("Y", "internal class A;", false)]
    [InlineData("Y", "public enum A { }", true)]
    public void Public_types_of_one_name_are_found(string folder, string type, bool found)
    {
        SourceFile[] files = [new("src/X/A.cs", "namespace X;\npublic partial class A;"), new($"src/{folder}/B.cs", $"namespace {folder};\n{type}")];
        Assert.Equal(found, SourceRules.Namesakes(files).Any());
    }

    [Theory]
    [InlineData(500, false)]
    [InlineData(501, true)]
    public void Long_file_is_found(int lines, bool found) => Finds(SourceRules.Length, "src/A.cs", new string('\n', lines), found);

    [Theory]
    [InlineData("// TODO later", true)]
    [InlineData("throw new NotImplementedException();", true)]
    [InlineData("// FIXME", true)]
    [InlineData("var TODOS = 1; // not a todo, no hacks", false)]
    public void Left_over_is_found(string text, bool found) => Finds(SourceRules.LeftOvers, "src/A.cs", text, found);

    [Theory]
    [InlineData("DateTime now;", true)]
    [InlineData("await Task.Delay(1);", true)]
    [InlineData("new Thread(x)", true)]
    [InlineData("private readonly ILogger<A> _log;", true)]
    [InlineData("using System.Net.Sockets;", true)]
    [InlineData("Task F();", true)]
    [InlineData("Task F();", false, "Asking/IAsker.cs")]
    [InlineData("TimeProvider time;", true)]
    [InlineData("TimeProvider time;", false, "Asking/ByteBudget.cs")]
    [InlineData("using System.Threading;\nvoid Step(DateTimeOffset now) { } // no Task.Delay, no Thread", false)]
    public void Impure_code_is_found(string text, bool found, string file = "Ranges/A.cs") =>
        Finds(SourceRules.Impurities, "src/Sync/" + file, text, found);

    [Theory]
    [InlineData("a\r\n", true)]
    [InlineData("a\n", false)]
    public void Carriage_return_is_found(string text, bool found) => Finds(SourceRules.LineEnds, "a.md", text, found);

    [Theory]
    [InlineData("see /home/jane/x", true)]
    [InlineData("(/root/.nuget)", true)]
    [InlineData("C:\\Users\\jane", true)]
    [InlineData("https://example.org/home/x and src/work/x and $HOME/work/x", false)]
    public void Local_path_is_found(string text, bool found) => Finds(SourceRules.LocalPaths, "a.md", text, found);

    [Theory]
    [InlineData("a // b\nc", "a     \nc")]
    [InlineData("a /* b\n */ c", "a     \n    c")]
    [InlineData("x = \"a // \\\" b\"; y", "x = \"         \"; y")]
    [InlineData("x = @\"a\"\"b\\\"; y", "x = @\"     \"; y")]
    [InlineData("x = '\"'; y = '\\''; z", "x = ' '; y = '  '; z")]
    [InlineData("x = $\"{a}\"; y", "x = $\"   \"; y")]
    [InlineData("a / b /* open", "a / b        ")]
    public void Comments_and_literals_are_blanked(string text, string code) => Assert.Equal(code, CodeText.Strip(text));

    [Fact]
    public void Raw_literals_are_blanked()
    {
        string quotes = new('"', 3);
        string code = CodeText.Strip($"x = {quotes}\n a \"quoted\" // b\n{quotes}; y // z");
        Assert.DoesNotContain("quoted", code, StringComparison.Ordinal);
        Assert.Contains("; y ", code, StringComparison.Ordinal);
        Assert.DoesNotContain("z", code, StringComparison.Ordinal);
    }

    private static void Holds(Func<SourceFile, IEnumerable<string>> rule, IEnumerable<SourceFile> files)
    {
        SourceFile[] checkedFiles = [.. files];
        Assert.NotEmpty(checkedFiles);
        Faults.None(checkedFiles.SelectMany(rule));
    }

    private static void Finds(Func<SourceFile, IEnumerable<string>> rule, string path, string text, bool found) =>
        Assert.Equal(found, rule(new SourceFile(path, text)).Any());
}
