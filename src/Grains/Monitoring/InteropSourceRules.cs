using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Monitoring;

namespace OpSync.Grains.Monitoring;

/// <summary>
/// Reports a chain that needs an op-supernode as its trusted source and has none. It is only a notice, because a source may
/// follow an op-supernode, which cannot be detected.
/// </summary>
internal static class InteropSourceRules
{
    private static readonly TimeSpan LeadTime = TimeSpan.FromDays(30);

    public static IEnumerable<HealthFinding> Evaluate(ChainSnapshot snapshot, DateTimeOffset now)
    {
        if (Networks.InteropTime(snapshot.Spec) is not { } activation || now + LeadTime < activation) yield break;
        IReadOnlyList<SourceReport> sources = snapshot.Heads?.Sources ?? [];
        if (sources.Any(static s => s.Kind == SourceKind.Supernode)) yield break;

        // A source's kind is unknown until it has responded.
        string[] hosts = [.. sources.Where(static s => s.Problem is null).Select(static s => s.Host)];
        if (hosts.Length == 0) yield break;
        yield return new HealthFinding(Conditions.SourceNotSupernode, string.Create(
            CultureInfo.InvariantCulture,
            $"From {activation:yyyy-MM-dd}, interop requires an op-supernode as the chain's trusted source. These sources are "
                + $"not op-supernodes: {string.Join(", ", hosts)}. Without one, finality is 3 hours late. If they are proxies "
                + $"for op-supernodes, set chains[].sourceKind to \"supernode\"."))
        {
            ChainId = snapshot.Spec.ChainId,
            GracePeriod = TimeSpan.Zero,
        };
    }
}
