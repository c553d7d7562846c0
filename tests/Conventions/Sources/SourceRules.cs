using System.Text.RegularExpressions;

namespace OpSync.Conventions.Sources;

/// <summary>Repository conventions for source files. Each rule takes one file and returns its violations.</summary>
internal static partial class SourceRules
{
    /// <summary>Maximum number of lines for a public type that shares another type's file.</summary>
    private const int CompanionLinesMax = 30;

    /// <summary>Files in Sync that are adapters between the pure logic and its asynchronous callers.</summary>
    private static readonly string[] AdaptersInSync =
    [
        "src/Sync/Fetching/ByteBudget.cs",

        // These execute the decisions of the pure logic through ports only, so simulations can run them unchanged.
        "src/Sync/Heads/ForkChoice/HeadReconciler.cs",
        "src/Sync/Heads/ForkChoice/HeadBackfill.cs", "src/Sync/Heads/ForkChoice/HeadStore.cs",
        "src/Sync/Heads/ForkChoice/StoredBranches.cs",
        "src/Sync/Nodes/NodeRunner.cs", "src/Sync/Nodes/NodeStepExecutor.cs",
    ];

    public static IEnumerable<string> Conditions(SourceFile file)
    {
        foreach (Match match in Conditional().Matches(file.Code))
            yield return $"{At(file, match)} has {match.Value.Trim()}: there is one build.";
    }

    public static IEnumerable<string> PublicTypes(SourceFile file)
    {
        string name = file.Parts[^1].Split('.')[0];
        var types = TopLevelTypes(file).Where(t => t.IsPublic).ToArray();
        if (types.Length > 0 && types.All(t => t.Name != name))
            yield return $"{file.Path} has the public type {types[0].Name}; the file should have its name.";

        foreach (var (type, _, lines) in types.Where(t => t.Name != name))
        {
            if (lines > CompanionLinesMax)
                yield return $"{file.Path} has the public type {type} of {lines} lines beside {name}; "
                    + $"it deserves a file of its own.";
        }
    }

    /// <summary>
    /// Finds public types with the same name in different namespaces, which make the name ambiguous to readers.
    /// </summary>
    public static IEnumerable<string> Namesakes(IEnumerable<SourceFile> files) =>
        from file in files
        from type in TopLevelTypes(file)
        where type.IsPublic
        group Namespace().Match(file.Code).Groups[1].Value by type.Name into places
        where places.Distinct().Skip(1).Any()
        select $"There is a public {places.Key} in {string.Join(" and ", places.Distinct())}.";

    /// <summary>
    /// Finds lines over the limit. Raw string literals are exempt, because a line break changes their value, and so are lines
    /// that are mostly one unbroken literal, such as a test vector.
    /// </summary>
    public static IEnumerable<string> LongLines(SourceFile file, int max)
    {
        bool isRaw = false;
        foreach ((int index, string line) in file.Text.Split('\n').Index())
        {
            int delimiters = RawDelimiter().Count(line);
            bool isExempt = isRaw || delimiters > 0 || line.Split(' ').Any(word => word.Length > max * 3 / 4);
            isRaw ^= delimiters % 2 == 1;
            if (line.Length > max && !isExempt)
                yield return $"{file.Path}:{index + 1} has {line.Length} characters; {max} is the limit.";
        }
    }

    public static IEnumerable<string> LeftOvers(SourceFile file)
    {
        foreach (Match match in LeftOver().Matches(file.Text)) yield return $"{At(file, match)} has {match.Value}.";
    }

    /// <summary>
    /// The logic in Sync must not use clocks, tasks, threads, loggers, files or sockets; their results arrive as events. Ports
    /// are interfaces to the callers and may be asynchronous.
    /// </summary>
    public static IEnumerable<string> Impurities(SourceFile file)
    {
        if (AdaptersInSync.Contains(file.Path) || IsPort(file.Parts[^1])) yield break;
        foreach (Match match in Impure().Matches(file.Code)) yield return $"{At(file, match)} uses {match.Value}: Sync is pure.";
    }

    /// <summary>Returns whether a file is named like an interface.</summary>
    private static bool IsPort(string name) => name is ['I', >= 'A' and <= 'Z', ..];

    public static IEnumerable<string> LineEnds(SourceFile file)
    {
        if (file.Text.Contains('\r', StringComparison.Ordinal))
            yield return $"{file.Path} has a carriage return; lines end in LF.";
    }

    public static IEnumerable<string> LocalPaths(SourceFile file)
    {
        foreach (Match match in LocalPath().Matches(file.Text))
            yield return $"{At(file, match)} names a path of one machine: {match.Value}.";
    }

    /// <summary>Returns the top-level types of a file with their line counts.</summary>
    private static IEnumerable<(string Name, bool IsPublic, int Lines)> TopLevelTypes(SourceFile file)
    {
        string code = file.Code;
        int depth = 0, at = 0;
        foreach (Match match in Declaration().Matches(code))
        {
            for (; at < match.Index; at++) depth += code[at] switch { '{' => 1, '}' => -1, _ => 0 };
            if (depth > 0) continue;

            // A body in braces, or none: a positional record may have parentheses before its semicolon.
            int end = code.AsSpan(match.Index).IndexOfAny('{', ';') + match.Index;
            if (end >= match.Index && code[end] == '{') end = CodeText.Closing(code, end);
            bool isPublic = match.Groups["modifiers"]
                .Value.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Contains("public");
            yield return (
                match.Groups["name"].Value, isPublic, code.AsSpan(match.Index, Math.Max(0, end - match.Index)).Count('\n') + 1);
        }
    }

    private static string At(SourceFile file, Match match) => $"{file.Path}:{file.LineOf(match.Index)}";

    [GeneratedRegex(@"^[ \t]*#[ \t]*(if|elif)\b.*$", RegexOptions.Multiline)]
    private static partial Regex Conditional();

    [GeneratedRegex(@"^namespace\s+([\w.]+)\s*;", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(
        @"^[ \t]*(?<modifiers>((public|internal|file|private|sealed|abstract|static|readonly|ref|partial|unsafe)\s+)*)" +
        @"(record\s+struct|record\s+class|record|class|struct|interface|enum|delegate\s+[\w<>\[\],.?]+)\s+(?<name>\w+)",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Declaration();

    [GeneratedRegex("\"{3,}")]
    private static partial Regex RawDelimiter();

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX|NotImplementedException)\b")]
    private static partial Regex LeftOver();

    [GeneratedRegex(
        @"\b(DateTime|DateTimeOffset\.(Utc)?Now|TimeProvider|Stopwatch|Timer|PeriodicTimer|Task|ValueTask|" +
        @"async|await|Thread|ThreadPool|ILogger\w*|" +
        @"System\.Net|Socket|File|FileStream|Directory|Environment|Console|Random\.Shared|Guid\.NewGuid)\b")]
    private static partial Regex Impure();

    [GeneratedRegex(@"(?<![\w.:/~}])/(home|root|work|Users)/[\w.]|\b[A-Z]:\\\\?Users\b")]
    private static partial Regex LocalPath();
}
