using OpSync.Contracts.Heads;
using OpSync.Gateway.Heads;

namespace OpSync.Gateway.Views;

/// <summary>Caches each chain's heads report, refreshing it at most once per second.</summary>
internal sealed class HeadsReportCache(
    IGrainFactory grains, GrainReportReader reports, GatewayChains chains, TimeProvider time)
{
    /// <summary>Status message for a chain whose heads are unavailable.</summary>
    public const string Unreadable = "The heads of this chain are unavailable. See the gateway log for the cause.";

    private readonly PerChainCache<HeadsReport> _reports = new(async chainId => await grains.GetHeads(chainId).GetReport(), time);

    /// <summary>Returns a report that is at most one second old, or null if it is unavailable. The log has the cause.</summary>
    public Task<HeadsReport?> FindAsync(ulong chainId) =>
        reports.QueryAsync<HeadsReport?>(
            $"heads of chain {chainId}", async () => await _reports.GetAsync(chainId), static () => null, chainId: chainId);

    /// <summary>Returns the heads reported by a chain's trusted source, or the reason why there are none.</summary>
    public async Task<TrustedHeads> FindSourceAsync(ulong chainId) =>
        await FindAsync(chainId) is { } report
            ? TrustedHeads.Of(report, chains.Find(chainId) is { Sources: not [] })
            : new TrustedHeads(Unreadable);
}
