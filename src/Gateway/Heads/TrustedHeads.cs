using System.Globalization;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;

namespace OpSync.Gateway.Heads;

/// <summary>The heads reported by a chain's trusted source.</summary>
/// <param name="Problem">
/// Why no heads are available, for callers; otherwise null. Never includes upstream error text, because op-node would interpret
/// "not found" as the chain having no such block.
/// </param>
/// <param name="Safe">The safe block; null only if there is a problem.</param>
/// <param name="Finalized">The finalized block; null if the source has none yet.</param>
/// <param name="StatusJson">The full sync status, if the source is an op-node.</param>
internal sealed record TrustedHeads(string? Problem, BlockId? Safe = null, BlockId? Finalized = null, byte[]? StatusJson = null)
{
    private const string NotYet = "the trusted source of this chain has not answered yet: it has not been polled yet";

    /// <summary>Extracts the trusted heads from a chain's report.</summary>
    /// <param name="isNamed">
    /// Whether the gateway has a trusted source configured, which will be polled soon if it has not been yet.
    /// </param>
    public static TrustedHeads Of(HeadsReport report, bool isNamed) => report switch
    {
        { Source: null } when !isNamed => new("no trusted source is configured for this chain"),
        { Source.Problem: { } problem } => new(problem),
        { Source: null } => new(NotYet),
        { Safe: null } => new($"the trusted source responds, but {ExplainMissingSafeHead(report)}"),
        _ => new TrustedHeads(null, report.Safe?.Id, report.Finalized?.Id, report.Source.StatusJson),
    };

    private static string ExplainMissingSafeHead(HeadsReport report)
    {
        if (report.Dispute is not null) return "its blocks conflict with those of the sequencer, the store or another source";
        ulong? reported = report.ClaimedSafe?.Number ?? report.Sources.Max(static s => s.Safe?.Number);
        if (reported is not { } safe) return "no safe block is confirmed yet";
        bool isFollowed = safe >= report.From && safe <= report.Stored?.Number;
        string state = isFollowed ? "confirmed" : "linked to the stored chain";
        return string.Create(CultureInfo.InvariantCulture, $"its safe block {safe} is not {state} yet");
    }
}
