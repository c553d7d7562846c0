using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for the inputs of fork choice: hardfork times of trusted sources, finality and the signer.</summary>
internal static class SourceHealthRules
{
    /// <summary>How long before a hardfork an unchecked source is reported.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromDays(30);

    /// <summary>How long before a hardfork a mismatch becomes critical.</summary>
    private static readonly TimeSpan Urgent = TimeSpan.FromDays(2);

    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, DateTimeOffset now) =>
        snapshot.Heads is not { } heads ? []
            : Find(snapshot, heads, now).Select(f => f with { ChainId = snapshot.Spec.ChainId });

    private static IEnumerable<HealthFinding> Find(ChainSnapshot snapshot, HeadsReport heads, DateTimeOffset now)
    {
        if (heads.Sources.Where(static s => s.HardforkMismatch is not null).ToArray() is [_, ..] mismatched)
        {
            yield return new HealthFinding(
                Conditions.SourceForkMismatch,
                string.Join(" ", mismatched.Select(static s => $"Trusted source {s.Host}: {s.HardforkMismatch}.")))
            {
                IsUrgent = mismatched.Any(s => s.HardforkTime <= (ulong)(now + Urgent).ToUnixTimeSeconds()),
            };
        }

        string[] unverified = [.. heads.Sources.Where(static s => s.LacksHardforkTimes).Select(static s => s.Host)];
        if (unverified.Length > 0 && PlannedFork.After((ulong)now.ToUnixTimeSeconds(), snapshot.Spec) is { } fork
            && fork.Time <= (ulong)(now + Soon).ToUnixTimeSeconds())
        {
            yield return new HealthFinding(
                Conditions.SourceForkUnknown,
                $"OpSync cannot check whether these trusted sources are ready for {fork.Name}, because they do not serve "
                    + $"optimism_rollupConfig: {string.Join(", ", unverified)}.");
        }

        if (heads.FinalityHold is { } hold) yield return new HealthFinding(Conditions.FinalityHeld, hold);
        if (heads.SignerSuspension is { } suspension)
        {
            yield return new HealthFinding(Conditions.SignerUnknown, suspension);
        }
        else if (heads.UnknownSigner is { } signer)
        {
            yield return new HealthFinding(
                Conditions.SignerUnknown,
                $"Several peers send blocks signed by {signer}, but the expected signer is {heads.Signer}.");
        }

        if (heads is { Source: null, Finalized: { } frozen, State: not FollowState.Off } && snapshot.Nodes.Count > 0)
        {
            yield return new HealthFinding(
                Conditions.SourceMissing,
                $"The chain no longer has a trusted source. The finalized head of its nodes stays at block {frozen.Id.Number}.")
            {
                GracePeriod = TimeSpan.FromMinutes(1),   // a gateway supplies its sources within 30 s
            };
        }
    }
}
