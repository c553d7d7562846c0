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

    /// <summary>Marks a removal that waits until the node's entry leaves the local configuration.</summary>
    public const string Deferred = "deferred";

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
