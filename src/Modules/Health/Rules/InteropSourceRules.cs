using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Rules;

/// <summary>
/// Reports a chain that needs an op-supernode as its trusted source and has none. It is only a notice, because a source may
/// follow an op-supernode, which cannot be detected.
/// </summary>
internal static class InteropSourceRules
{
    private static readonly TimeSpan LeadTime = TimeSpan.FromDays(30);

    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, DateTimeOffset now)
    {
        DateTimeOffset? withdrawn = Networks.WithdrawnInteropTime(snapshot.Spec);
        if ((withdrawn ?? Networks.InteropTime(snapshot.Spec)) is not { } activation || now + LeadTime < activation) return [];
        IReadOnlyList<SourceReport> sources = snapshot.Heads?.Sources ?? [];
        if (sources.Any(static s => s.Kind == SourceKind.Supernode)) return [];

        // A source's kind is unknown until it has responded.
        string[] hosts =
            [.. sources.Where(s => s.Problem is null && (withdrawn is null || s.LacksHardforkTimes)).Select(static s => s.Host)];
        if (hosts.Length == 0) return [];
        string names = string.Join(", ", hosts);
        HealthFinding finding = withdrawn is null ? RequireSupernode(activation, names) : RequireConfirmation(activation, names);
        return [finding with { ChainId = snapshot.Spec.ChainId }];
    }

    private static HealthFinding RequireSupernode(DateTimeOffset activation, string hosts) =>
        new(Conditions.SourceNotSupernode, string.Create(
            CultureInfo.InvariantCulture,
            $"From {activation:yyyy-MM-dd}, interop requires an op-supernode as the chain's trusted source. These sources are "
                + $"not op-supernodes: {hosts}. Without one, finality is 3 hours late. If they are proxies "
                + $"for op-supernodes, set chains[].sourceKind to \"supernode\"."))
        {
            GracePeriod = TimeSpan.Zero,
        };

    private static HealthFinding RequireConfirmation(DateTimeOffset activation, string hosts) =>
        new(Conditions.SourceNotSupernode, string.Create(
            CultureInfo.InvariantCulture,
            $"The rollup file withdraws Lagoon, but these sources serve no rollup config that confirms it: {hosts}. From "
                + $"{activation:yyyy-MM-dd}, OpSync therefore assumes interop, and finality is 3 hours late."))
        {
            Advice = "If Lagoon was withdrawn, use only sources that serve optimism_rollupConfig, or upgrade OpSync. "
                + "Otherwise set lagoon_time in the rollup file, and add an op-supernode to chains[].source.",
        };
}
