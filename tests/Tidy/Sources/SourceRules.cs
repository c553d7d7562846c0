using System.Text.RegularExpressions;

namespace OpSync.Tidy.Sources;

/// <summary>What every source file keeps to. Each rule takes one file and says what is wrong with it.</summary>
internal static partial class SourceRules
{
    private const int FileLinesMax = 500;

    /// <summary>Lines of a public type that may share the file of another.</summary>
    private const int CompanionLinesMax = 30;

    /// <summary>What in Sync is no decision: it lends the pure parts to shells that wait for them.</summary>
    private static readonly string[] AdaptersInSync =
    [
        "src/Sync/Asking/ByteBudget.cs",

        // They carry out what the pure choice beside them says, through two ports alone, so that worlds can run them as they are.
        "src/Sync/Heads/Choosing/HeadLook.cs", "src/Sync/Heads/Choosing/HeadFetch.cs", "src/Sync/Heads/Choosing/HeadStore.cs",
        "src/Sync/Heads/Choosing/StoredBranches.cs",
        "src/Sync/Nodes/NodeRunner.cs", "src/Sync/Nodes/NodeSteps.cs",
    ];

    /// <summary>Where a time of day is remembered and compared later, all the same.</summary>
    private static readonly string[] OnTimeOfDay =
    [
        "src/Sync/Heads/SignerBook.cs", "src/Sync/Heads/SyncTracker.cs",   // they notice a clock that was set back
        "src/Sync/Peers/",                                                 // bans and scores outlive the process
        "src/Grains/Watching/IncidentBook.cs", "src/Model/SteadyTime.cs",  // they take both clocks
    ];

    /// <summary>Who may take a date for a time that only goes forward.</summary>
    private static readonly string[] BetweenClocks =
    [
        "src/Model/Instant.cs", "src/Model/SteadyTime.cs", "src/Model/SteadyTimeProvider.cs",
        "src/Gateway/Hosting/GatewayOrleans.cs", "src/Silo/Hosting/SiloOrleans.cs",   // Orleans knows no Instant
        "src/Silo/Peers/ExecutionNetwork.cs",                                         // nor does Devp2p
        "src/Grains/Heads/HeadDocument.cs",                                           // a former version wrote a date
    ];

    /// <summary>Loops that go on until they are stopped, and need no <c>Loop</c>.</summary>
    private static readonly string[] LoopsOfTheirOwn =
    [
        "src/Model/Loop.cs",
        "src/Libp2p/Swarms/SwarmListener.cs", "src/Devp2p/Discovery/",   // they do not see it, and catch everything
        "src/Devp2p/Eth/EthPeer.cs",                                     // as long as its connection
        "src/Libp2p/Protocols/Gossipsub/GossipLink.cs",                  // as long as its stream
        "src/Demo/DemoEngine.cs",                                        // as long as an act, which fails without it
        "src/Gateway/Live/", "src/Gateway/Rpc/Sockets/",                 // as long as somebody listens, who comes again
        "src/Gateway/Telemetry/ChainFigures.cs",                         // looks once more at the stop
        "src/Sync/Nodes/NodeRunner.cs",                                  // the timer of its grain begins it anew
        "src/Silo/Heads/SourceWatch.cs",                                 // each tick of its grain begins it anew
        "src/Silo/Storing/StoreWriter.cs", "src/Silo/Asking/Verifier.cs",   // the process ends with them
    ];

    /// <summary>Who reads the pace from a chain's configuration, and who makes chains.</summary>
    private static readonly string[] PacesOfTheirOwn =
    [
        "src/Codec/OpStack/", "src/Demo/",
    ];

    public static IEnumerable<string> Conditions(SourceFile file)
    {
        foreach (Match match in Conditional().Matches(file.Code))
            yield return $"{At(file, match)} has {match.Value.Trim()}: there is one build.";
    }

    public static IEnumerable<string> Namespaces(SourceFile file)
    {
        string[] folders = file.Parts[1..^1];
        string expected = "OpSync." + string.Join('.', folders);
        Match match = Namespace().Match(file.Code);
        string actual = match.Groups[1].Value;
        if (!match.Success)
        {
            if (TopLevelTypes(file).Any()) yield return $"{file.Path} has types but no file-scoped namespace; it should be {expected}.";
        }
        else if (actual != expected)
        {
            yield return $"{file.Path} has the namespace {actual}; its folder says {expected}.";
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
                yield return $"{file.Path} has the public type {type} of {lines} lines beside {name}; it deserves a file of its own.";
        }
    }

    /// <summary>Public types of one name in different namespaces: whoever reads the name must not have to look which one is meant.</summary>
    public static IEnumerable<string> Namesakes(IEnumerable<SourceFile> files) =>
        from file in files
        from type in TopLevelTypes(file)
        where type.IsPublic
        group Namespace().Match(file.Code).Groups[1].Value by type.Name into places
        where places.Distinct().Skip(1).Any()
        select $"There is a public {places.Key} in {string.Join(" and ", places.Distinct())}.";

    public static IEnumerable<string> Length(SourceFile file)
    {
        int lines = file.Text.Count(c => c == '\n');
        if (lines > FileLinesMax) yield return $"{file.Path} has {lines} lines; {FileLinesMax} is the limit.";
    }

    /// <summary>Lines longer than the limit. Older files have some; none gets more.</summary>
    /// <param name="file">The file.</param>
    /// <param name="max">Characters that a line may have.</param>
    /// <param name="known">Longer lines that it may keep.</param>
    public static IEnumerable<string> LongLines(SourceFile file, int max, int known)
    {
        int count = file.Text.Split('\n').Count(line => line.Length > max);
        if (count > known) yield return $"{file.Path} has {count} lines of more than {max} characters, {count - known} more than before.";
    }

    public static IEnumerable<string> LeftOvers(SourceFile file)
    {
        foreach (Match match in LeftOver().Matches(file.Text)) yield return $"{At(file, match)} has {match.Value}.";
    }

    /// <summary>The decisions in Sync see no clock, task, thread, logger, file or socket: what those tell arrives as an event.
    /// Ports are interfaces of the shells, and may be asynchronous.</summary>
    public static IEnumerable<string> Impurities(SourceFile file)
    {
        if (AdaptersInSync.Contains(file.Path) || IsPort(file.Parts[^1])) yield break;
        foreach (Match match in Impure().Matches(file.Code)) yield return $"{At(file, match)} uses {match.Value}: Sync is pure.";
    }

    /// <summary>A file with the name of an interface.</summary>
    private static bool IsPort(string name) => name is ['I', >= 'A' and <= 'Z', ..];

    /// <summary>How fast blocks come is a fact of each chain, and changes: OP Mainnet has one in two seconds, Base five in one.
    /// A constant for it is right until somebody serves another chain. What gives it away is its name, arithmetic between a
    /// timestamp and a number, or a comment that has to say how many blocks come in a time.</summary>
    public static IEnumerable<string> BlockPaces(SourceFile file)
    {
        if (PacesOfTheirOwn.Any(folder => file.Path.StartsWith(folder, StringComparison.Ordinal))) yield break;
        foreach (Match match in BlockPace().Matches(file.Code).Concat(ToldPace().Matches(file.Text)))
        {
            yield return $"{At(file, match)} knows how fast blocks come: \"{match.Value}\". "
                + "Ask the chain: ChainSpec.TimeOf for the time of a block, ChainSpec.BlocksIn for the blocks of a time.";
        }
    }

    /// <summary>The time of day may be set back by an hour, or forward by months. Whoever remembers one and looks later how long
    /// ago that
    /// was waits for too long then, or acts at once.</summary>
    public static IEnumerable<string> TimesOfDay(SourceFile file)
    {
        if (!TimeOfDay().IsMatch(file.Code) || OnTimeOfDay.Any(p => file.Path.StartsWith(p, StringComparison.Ordinal)))
            yield break;
        foreach (Match match in Remembered().Matches(file.Code))
        {
            yield return $"{At(file, match)} measures by the time of day: \"{match.Value}\". "
                + "Pauses and ages take timestamps (TimeProvider.GetElapsedTime), or SteadyTime.";
        }
    }

    /// <summary>The compiler keeps the two clocks apart, unless somebody tells it not to.</summary>
    public static IEnumerable<string> MixedClocks(SourceFile file)
    {
        if (BetweenClocks.Contains(file.Path)) yield break;
        foreach (Match match in MixedClock().Matches(file.Code))
            yield return $"{At(file, match)} takes one clock for the other: \"{match.Value}\". SteadyTime translates.";
    }

    /// <summary>A loop that goes on until it is stopped ends for good with the first exception that nobody thought of, and
    /// nobody notices.</summary>
    public static IEnumerable<string> EndlessLoops(SourceFile file)
    {
        if (LoopsOfTheirOwn.Any(p => file.Path.StartsWith(p, StringComparison.Ordinal))) yield break;
        bool hasHelper = file.Code.Contains("Loop.EveryAsync(", StringComparison.Ordinal);
        foreach (Match match in EndlessLoop().Matches(file.Code))
        {
            if (match.Value == ": BackgroundService" && hasHelper) continue;
            yield return $"{At(file, match)} may end with any exception: \"{match.Value}\". Loop.EveryAsync goes on.";
        }

        foreach (Match match in LoopsWithoutEnd.Find(file.Code))
            yield return $"{At(file, match)} ends with nothing but an exception: \"{match.Value}\". Loop.EveryAsync goes on.";
    }

    public static IEnumerable<string> LineEnds(SourceFile file)
    {
        if (file.Text.Contains('\r', StringComparison.Ordinal)) yield return $"{file.Path} has a carriage return; lines end in LF.";
    }

    public static IEnumerable<string> LocalPaths(SourceFile file)
    {
        foreach (Match match in LocalPath().Matches(file.Text)) yield return $"{At(file, match)} names a path of one machine: {match.Value}.";
    }

    /// <summary>Types that stand directly in the file's namespace, with the lines they span.</summary>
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
            bool isPublic = match.Groups["modifiers"].Value.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Contains("public");
            yield return (match.Groups["name"].Value, isPublic, code.AsSpan(match.Index, Math.Max(0, end - match.Index)).Count('\n') + 1);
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

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX|NotImplementedException)\b")]
    private static partial Regex LeftOver();

    [GeneratedRegex(
        @"\b(DateTime|DateTimeOffset\.(Utc)?Now|TimeProvider|Stopwatch|Timer|PeriodicTimer|Task|ValueTask|async|await|Thread|ThreadPool|ILogger\w*|" +
        @"System\.Net|Socket|File|FileStream|Directory|Environment|Console|Random\.Shared|Guid\.NewGuid)\b")]
    private static partial Regex Impure();

    [GeneratedRegex(
        @"\b\w*(Block|Slot)(Time|Seconds|Milliseconds|Interval|Period)\w*\s*(\{ get; init; \}\s*)?" +
        @"=>?\s*(\d|TimeSpan\.From)[\w.(]*" +
        @"|\w*Timestamp\)?\s*[-+*/%]\s*\d\w*")]
    private static partial Regex BlockPace();

    [GeneratedRegex(
        @"(?<=//.*)\b(a|an|one|two|five|\d+) blocks? (a|an|in|per|every|each) ([\w.]+ )?(ms|s|seconds?|minutes?|hours?)\b",
        RegexOptions.IgnoreCase)]
    private static partial Regex ToldPace();

    [GeneratedRegex(@"\bDateTimeOffset (now|wall)\b|GetUtcNow\(\)")]
    private static partial Regex TimeOfDay();

    [GeneratedRegex(
        @"\b(now|wall|GetUtcNow\(\)) (-|<|>|<=|>=) (_\w+|\w+\.(Since|\w*At)\b)" +
        @"|(\b_\w+|\b\w+\.(Since|\w*At)) (-|<|>|<=|>=) (now\b|wall\b|\w+\.GetUtcNow\(\))")]
    private static partial Regex Remembered();

    [GeneratedRegex(@"\(Instant\??\)|\bSteadyTimeProvider\b|\.TimeOfDay\((default|TimeSpan\.Zero)\)")]
    private static partial Regex MixedClock();

    [GeneratedRegex(
        @"\bnew PeriodicTimer\b|\bPeriodicTimer \w+ = new\b|\bwhile \(![\w.]+\.IsCancellationRequested\b" +
        @"|: BackgroundService\b")]
    private static partial Regex EndlessLoop();

    [GeneratedRegex(@"(?<![\w.:/~}])/(home|root|work|Users)/[\w.]|\b[A-Z]:\\\\?Users\b")]
    private static partial Regex LocalPath();
}
