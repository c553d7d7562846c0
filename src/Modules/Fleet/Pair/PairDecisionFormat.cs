using System.Security.Cryptography;
using System.Text;
using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.PairRules;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>The values and marks of a <see cref="PairDecision"/>. Released versions read both, so they never change.</summary>
internal static class PairDecisionFormat
{
    /// <summary>Prefix of the value of a pause. The reason follows it.</summary>
    public const string Paused = "paused ";

    public const string Resumed = "on";
    public const string Drained = "drained";

    /// <summary>Marks a node defined in the local configuration, which takes precedence over any command.</summary>
    public const string Configured = "configured";

    /// <summary>Marks a removal that 0.7.0 or earlier has deferred until the node's entry leaves the local file.</summary>
    public const string Deferred = "deferred";

    /// <summary>
    /// The age of a pause or drain that has only moved to its client's new name. Any concurrent command is later, and wins.
    /// </summary>
    private static readonly TimeSpan MovedAge = TimeSpan.FromDays(7_000);

    /// <summary>Returns the time of a moved decision. Of two that conflict, the pause or drain is later, and wins.</summary>
    public static Instant TimeOfMoved(string value, Instant now) => now - (value.Length > 0 ? MovedAge : MovedAge * 1.2);

    /// <summary>True if an edit of the file has made the decision. The margin covers adjustments of the clock.</summary>
    public static bool IsMoved(PairDecision decision, Instant now) => now - decision.At > MovedAge * 0.9;

    /// <summary>True for a pause that has not expired.</summary>
    public static bool IsPause(PairDecision decision, Instant now) =>
        decision.Value is not ("" or Resumed) && (decision.End is null || decision.End > now);

    public static string ReasonOf(PairDecision pause) => pause.Value.Length > Paused.Length ? pause.Value[Paused.Length..] : "";

    public static string PauseValueOf(NodeOverrides node) => node switch
    {
        { IsPaused: true } => Paused + node.Why,
        { IsResumed: true } => Resumed,
        _ => "",
    };

    public static string PauseMarkOf(NodeOverrides node) => $"{node.IsPaused} {node.At:O}";

    public static string PauseMarkOf(FleetPauseReport? pause) => pause is null ? "" : $"{pause.Begun:O}";

    /// <summary>Returns a fingerprint that distinguishes setups without revealing the secret; empty for no setup.</summary>
    public static string Fingerprint(NodeSetup? setup)
    {
        if (setup is null) return "";
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(
            $"{setup.ChainId} {setup.Kind} {setup.Url} {Convert.ToHexStringLower(setup.JwtSecret ?? [])} {setup.SyncMode} "
                + $"{setup.SkipsStartCheck} {setup.Rpc} {setup.Head} {setup.HasSupernode}"
                + (setup.IsSoleDriver ? $" {NodeSetup.SoleDriver}" : ""))));
    }
}
