using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;

namespace OpSync.Cli.Diagnostics;

/// <summary>The result of one check.</summary>
/// <param name="About">Display name of the checked item.</param>
/// <param name="Level">The severity, or null if healthy.</param>
/// <param name="Text">A short description of the status.</param>
/// <param name="Advice">The suggested fix, or null if the text includes it or none is needed.</param>
internal sealed record CheckResult(string About, Severity? Level, string Text, string? Advice = null)
{
    private const string SetSourceKind = "If the source is a proxy for op-supernodes, or follows one with --l2.follow.source, "
        + "set chains[].sourceKind to \"supernode\" (or run 'opsync init --source-kind supernode').";

    /// <summary>True if operator action is required.</summary>
    public bool NeedsAction => Level > Severity.Notice;

    /// <summary>True if a server's response proves the fault. A failed probe, for example, may be transient.</summary>
    public bool IsProven { get; init; }

    /// <summary>True if the check could not be run.</summary>
    public bool IsSkipped { get; private init; }

    /// <summary>True for a skipped check that should have had a result.</summary>
    public bool IsUnknown { get; private init; }

    /// <summary>True for a notice about the configuration itself, which <c>--strict</c> treats as a failure.</summary>
    public bool IsConfigWarning { get; init; }

    /// <summary>Names of the nodes that an incident affects; empty for other results.</summary>
    public IReadOnlyList<string> Nodes { get; init; } = [];

    /// <summary>Keys that match a result for the configuration file with the running service's for the same item.</summary>
    public IReadOnlyList<string> Subjects { get; init; } = [];

    /// <summary>The text followed by the advice.</summary>
    public string FullText => Advice is null ? Text : $"{Text} {Advice}";

    public static CheckResult Skipped(string about, string reason) =>
        new(about, Severity.Notice, $"Not checked: {reason}") { IsSkipped = true };

    public static CheckResult Unknown(string about, string reason) =>
        new(about, Severity.Notice, $"Unknown: {reason}") { IsSkipped = true, IsUnknown = true };

    public static CheckResult From(CheckReport report) => new(report.About, report.Level, report.Text, report.Advice)
    {
        IsSkipped = report.Skipped,
        Subjects = report.Subjects ?? [],
    };

    /// <summary>Masks secrets, because the gateway that returns the report does not know those of a silo.</summary>
    public CheckReport ToReport() => new()
    {
        About = About,
        Level = Level,
        Text = Redactor.Redact(Text),
        Advice = Advice is null ? null : Redactor.Redact(Advice),
        Skipped = IsSkipped,
        Subjects = [.. Subjects],
    };

    /// <summary>Returns the key of a trusted source for <see cref="Subjects"/>.</summary>
    /// <param name="address">Host and port. The path of an op-supernode's chain is ignored, because it is optional.</param>
    public static string SourceSubject(ulong chainId, string address) => $"source {chainId} {address.Split('/')[0]}";

    /// <summary>True if this result passes, and the other result reports a failure of the same item.</summary>
    public bool IsSupersededBy(CheckResult other)
    {
        if (NeedsAction || !other.NeedsAction) return false;
        return SharesSubjectWith(other) || (Level is null && other.Nodes.Any(name => About == $"node {name}"));
    }

    public bool SharesSubjectWith(CheckResult other) => Subjects.Intersect(other.Subjects).Any();

    /// <summary>Adds a notice that a trusted op-node runs without its safe head database.</summary>
    public CheckResult NoSafeHeadDatabase() => this with
    {
        Level = Level ?? Severity.Notice,
        Text = $"{Text} It cannot prove its finalized head, so finality waits for a later batch after each start of OpSync.",
        Advice = $"{Advice} Start the op-node with --safedb.path=DIRECTORY.".TrimStart(),
    };

    /// <summary>
    /// Adds a notice that a trusted source is not an op-supernode, on a chain that may have interop. It is only a notice,
    /// because the source may follow an op-supernode, which cannot be detected.
    /// </summary>
    public CheckResult NoSupernode(ChainSpec chain)
    {
        if (Networks.InteropTime(chain) is not { } activation)
        {
            return this with
            {
                Level = Level ?? Severity.Notice,
                Text = $"{Text} If the chain has interop from Lagoon on, its source must be an op-supernode.".TrimStart(),
                Advice = $"{Advice} {SetSourceKind}".TrimStart(),
            };
        }

        return this with
        {
            Level = Level ?? Severity.Notice,
            Text = string.Create(
                CultureInfo.InvariantCulture,
                $"{Text} The source is not an op-supernode. From {activation:yyyy-MM-dd}, other chains can invalidate blocks "
                    + $"that it reports as safe.").TrimStart(),
            Advice = $"{Advice} Use an op-supernode. {SetSourceKind}".TrimStart(),
        };
    }
}
