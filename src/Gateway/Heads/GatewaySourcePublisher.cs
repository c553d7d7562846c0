using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Heads;

/// <summary>Tells chains that have no trusted source of those that the configuration of this gateway names.</summary>
/// <remarks>A silo usually knows it from its own configuration. One that does not forgets an offer when it ends, so it is made
/// again.</remarks>
internal sealed class GatewaySourcePublisher(
    HeadsReportCache views, IGrainFactory grains, GatewaySettings settings, TimeProvider time, ILogger<GatewaySourcePublisher> log)
    : BackgroundService
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan OfferPeriod = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<ulong, (long At, string Keys)> _offered = new();

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        [
            Task.Delay(Timeout.Infinite, stoppingToken),   // also without any chain
            .. settings.Chains.Select(c => Loop.RunPeriodicAsync(
                PollInterval, time, _ => ReconcileAsync(c), e => RpcLog.SourceNotOffered(log, c.ChainId, e), stoppingToken)),
        ]);

    private async Task ReconcileAsync(GatewayChain chain)
    {
        GatewaySourceConfig[] offers = [.. chain.Sources.Select(OfferOf)];
        if (offers.Length == 0) return;
        string keys = string.Join('\n', offers.SelectMany(static o => o.Headers));
        bool isKnown = _offered.TryGetValue(chain.ChainId, out (long At, string Keys) last) && last.Keys == keys;
        if (isKnown && time.GetElapsedTime(last.At) < OfferPeriod) return;

        // What is new here has to follow, also what was changed while nobody could tell. A source of the silos' own counts more.
        if (isKnown && await views.FindAsync(chain.ChainId) is not { Source: null }) return;
        await grains.GetHeads(chain.ChainId).OfferSource(
            offers is [var only] ? only : offers[0] with { Others = offers[1..] });
        _offered[chain.ChainId] = (time.GetTimestamp(), keys);
    }

    private static GatewaySourceConfig OfferOf(TrustedSourceSettings source) => new(
        source.Url.AbsoluteUri, source.Kind ?? SourceKind.OpNode,
        [.. source.Headers.SelectMany(static h => new[] { h.Name, h.Value })],
        IsKindInferred: source.Kind is null or SourceKind.Supernode, DuplicateOf: source.Voice);
}
