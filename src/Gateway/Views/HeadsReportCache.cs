using OpSync.Contracts.Heads;
using OpSync.Gateway.Heads;

namespace OpSync.Gateway.Views;

/// <summary>How each chain stands towards its tip, asked at most once a second however many callers want it.</summary>
internal sealed class HeadsReportCache(IGrainFactory grains, GrainReportReader reports, GatewaySettings settings, TimeProvider time)
{
    /// <summary>What a chain says of itself while its heads cannot be asked.</summary>
    public const string Unreadable = "The heads of this chain cannot be asked now; the log of the gateway says why.";

    private readonly PerChainCache<HeadsReport> _reports = new(async chainId => await grains.GetHeads(chainId).GetReport(), time);

    /// <summary>The report of a chain as it was a second ago or later; null where it cannot be given, of which the log has the
    /// reason.</summary>
    public Task<HeadsReport?> FindAsync(ulong chainId) =>
        reports.QueryAsync<HeadsReport?>(
            $"heads of chain {chainId}", async () => await _reports.GetAsync(chainId), static () => null);

    /// <summary>What the trusted source of a chain says, or why it says nothing.</summary>
    public async Task<TrustedHeads> FindSourceAsync(ulong chainId) =>
        await FindAsync(chainId) is { } report
            ? TrustedHeads.Of(report, settings.Chains.Any(c => c.ChainId == chainId && c.Sources is not []))
            : new TrustedHeads(Unreadable);
}
