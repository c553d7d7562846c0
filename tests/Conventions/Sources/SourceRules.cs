using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace OpSync.Conventions.Sources;

/// <summary>Repository conventions for source files. Each rule takes one file and returns its violations.</summary>
internal static partial class SourceRules
{
    /// <summary>Maximum number of lines for a public type that shares another type's file.</summary>
    private const int CompanionLinesMax = 30;

    /// <summary>The folders that hold pure rules, with their subfolders.</summary>
    public static readonly string[] PureFolders =
    [
        "src/Sync",
        "src/Modules/Heads/ForkChoice", "src/Modules/Heads/GossipRules", "src/Modules/Heads/SourceReports",
        "src/Modules/Heads/Tip",
        "src/Modules/State/Tries",
        "src/Modules/Fleet/Driving", "src/Modules/Fleet/Engine", "src/Modules/Fleet/OpNode", "src/Modules/Fleet/PairRules",
        "src/Modules/Fleet/RestartRules",
        "src/Modules/Health/Tracking", "src/Modules/Health/Rules",
        "src/Gateway/Streaming/Rules",
    ];

    /// <summary>Files in pure folders that are adapters between the pure logic and its asynchronous callers.</summary>
    private static readonly string[] Adapters =
    [
        "src/Sync/Fetching/ByteBudget.cs",

        // These execute the decisions of the pure logic through ports only, so simulations can run them unchanged.
        "src/Modules/Heads/ForkChoice/HeadReconciler.cs",
        "src/Modules/Heads/ForkChoice/HeadBackfill.cs",
        "src/Modules/Heads/ForkChoice/HeadStore.cs",
        "src/Modules/Heads/ForkChoice/StoredBranches.cs",
        "src/Modules/Fleet/Driving/NodeRunner.cs", "src/Modules/Fleet/Driving/NodeStepExecutor.cs",
    ];

    public static IEnumerable<string> Conditions(SourceFile file)
    {
        for (DirectiveTriviaSyntax? next = file.Root.GetFirstDirective(); next is not null; next = next.GetNextDirective())
        {
            if (next.DirectiveNameToken.Text is "if" or "elif") yield return $"{file.At(next)} has {next}: there is one build.";
        }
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
        group file.Nodes<BaseNamespaceDeclarationSyntax>().FirstOrDefault()?.Name.ToString() by type.Name into places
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
    /// Pure logic must not use clocks, tasks, threads, loggers, files or sockets; their results arrive as events. Ports
    /// are interfaces to the callers and may be asynchronous.
    /// </summary>
    public static IEnumerable<string> Impurities(SourceFile file)
    {
        if (Adapters.Contains(file.Path) || IsPort(file.Parts[^1])) yield break;
        foreach (SyntaxToken token in file.Root.DescendantTokens().Where(IsImpure))
        {
            yield return $"{file.At(token)} uses {token.Text} in a folder of pure rules.";
        }
    }

    private static bool IsImpure(SyntaxToken token) => token.Text switch
    {
        _ when token.IsKind(SyntaxKind.InterpolatedStringTextToken) => false,
        "DateTime" or "TimeProvider" or "Stopwatch" or "Timer" or "PeriodicTimer" => true,
        "Task" or "ValueTask" or "async" or "await" or "Thread" or "ThreadPool" => true,
        "Socket" or "File" or "FileStream" or "Directory" or "Environment" or "Console" => true,
        "Now" or "UtcNow" => QualifierOf(token) == "DateTimeOffset",
        "Net" => QualifierOf(token) == "System",
        "Shared" => QualifierOf(token) == "Random",
        "NewGuid" => QualifierOf(token) == "Guid",
        string name => name.StartsWith("ILogger", StringComparison.Ordinal),
    };

    private static string? QualifierOf(SyntaxToken member) =>
        member.GetPreviousToken() is { Text: "." } dot ? dot.GetPreviousToken().Text : null;

    /// <summary>Returns whether a file is named like an interface.</summary>
    private static bool IsPort(string name) => name is ['I', >= 'A' and <= 'Z', ..];

    /// <summary>Finds forkchoice updates that bypass the check of their invariants.</summary>
    public static IEnumerable<string> UncheckedForkchoiceUpdates(SourceFile file) =>
        from creation in file.Nodes<ObjectCreationExpressionSyntax>()
        where creation.Type.GetLastToken().Text == "UpdateForkchoice" && file.Parts[^1] != "ForkchoiceGate.cs"
        select $"{file.At(creation)} builds a forkchoice update. Propose it to ForkchoiceGate instead.";

    /// <summary>Finds expressions such as <c>!(a?.Number &lt;= b)</c>, which hide that they are true for null.</summary>
    public static IEnumerable<string> NegatedNullableComparisons(SourceFile file) =>
        from negation in file.Nodes<PrefixUnaryExpressionSyntax>()
        where negation.IsKind(SyntaxKind.LogicalNotExpression)
            && negation.Operand is ParenthesizedExpressionSyntax { Expression: BinaryExpressionSyntax comparison }
            && comparison.OperatorToken.Text is "<" or "<=" or ">" or ">="
            && (comparison.Left is ConditionalAccessExpressionSyntax || comparison.Right is ConditionalAccessExpressionSyntax)
        select $"{file.At(negation)} negates a comparison with a nullable value. State the null case.";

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
        foreach (MemberDeclarationSyntax member in file.Nodes<MemberDeclarationSyntax>())
        {
            SyntaxToken? identifier = member switch
            {
                { Parent: TypeDeclarationSyntax } => null,
                BaseTypeDeclarationSyntax type => type.Identifier,
                DelegateDeclarationSyntax type => type.Identifier,
                _ => null,
            };
            if (identifier is not { } name) continue;
            int lines = file.LineOf(member.Span.End) - file.LineOf(name.SpanStart) + 1;
            yield return (name.Text, member.Modifiers.Any(SyntaxKind.PublicKeyword), lines);
        }
    }

    private static string At(SourceFile file, Match match) => $"{file.Path}:{file.LineOf(match.Index)}";

    [GeneratedRegex("\"{3,}")]
    private static partial Regex RawDelimiter();

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX|NotImplementedException)\b")]
    private static partial Regex LeftOver();

    [GeneratedRegex(@"(?<![\w.:/~}])/(home|root|work|Users)/[\w.]|\b[A-Z]:\\\\?Users\b")]
    private static partial Regex LocalPath();
}
