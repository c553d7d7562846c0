using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;

namespace OpSync.Cli.Sync;

/// <summary>The result of a <see cref="SyncSession"/>.</summary>
/// <param name="Peers">Final peer reports, in the order given.</param>
/// <param name="Elapsed">Time from configuring the first peer to the last acknowledgment.</param>
/// <param name="StoredBefore">Number of heights already stored at the start.</param>
internal sealed record SyncOutcome(RangeReport Report, IReadOnlyList<PeerReport> Peers, TimeSpan Elapsed, ulong StoredBefore)
{
    public bool Interrupted { get; init; }

    public long Commits { get; init; }

    /// <summary>Number of blocks quarantined because their hash was not yet known when they were requested.</summary>
    public long Quarantined { get; init; }

    /// <summary>From the start of the process to the first durable block; 0 if there was none.</summary>
    public double SecondsToFirstBlock { get; init; }

    public int ExitCode => OpSync.Cli.Output.ExitCode.Of(Report);

    /// <summary>Machine-readable result code.</summary>
    public string Result => Report.State switch
    {
        RangeState.Complete => Report.IsProven ? "complete" : "contradicted",
        RangeState.AnchorMismatch => "anchorMismatch",
        RangeState.DoesNotAttach => "doesNotAttach",
        _ => "incomplete",
    };

    /// <summary>Human-readable reason why the sync is incomplete; empty if it is complete.</summary>
    public string Reason
    {
        get
        {
            if (Report.State == RangeState.Complete) return Report.StallText;
            if (Interrupted && Report.State < RangeState.Complete)
            {
                return $"Interrupted with {Report.Stored} of {Report.Last - Report.First + 1} blocks stored; "
                    + "run the same command again to resume.";
            }

            if (Report.State == RangeState.AnchorMismatch && Report.Contradictions is [.., { } c])
            {
                return $"anchor mismatch at height {c.Number}: the anchor is {c.Expected}, but {c.Source} has {c.Found}. "
                    + "No peer was penalized; check the anchor.";
            }

            string unreachable = string.Join(
                "; ",
                Peers.Where(p => p.Problem.Length > 0 && !Report.StallText.Contains(p.PeerId, StringComparison.Ordinal))
                    .Select(p => $"{p.PeerId}: {p.Problem}"));
            string stall = Report.StallText.Length > 0
                ? Report.StallText.TrimEnd('.')
                : $"{Report.Stored} of {Report.Last - Report.First + 1} blocks stored when it was stopped";
            if (Report.StallText.Length == 0 && Report.Missing is [ulong next, ..])
                stall += $"; block {next} was being requested";
            return unreachable.Length > 0 ? $"{stall}. Peer errors: {unreachable}" : stall;
        }
    }
}
