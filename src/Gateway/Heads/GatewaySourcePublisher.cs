using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts.Heads;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Heads;

/// <summary>Supplies this gateway's configured trusted sources to chains that have none.</summary>
/// <remarks>
/// A silo usually has them in its own configuration. Otherwise it loses them on restart, so they are sent repeatedly.
/// </remarks>
internal sealed class GatewaySourcePublisher(
    HeadsReportCache views, IGrainFactory grains, GatewayChains chains,
    TimeProvider time, ILogger<GatewaySourcePublisher> log)
    : BackgroundService
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan OfferPeriod = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<ulong, (long At, string Keys)> _offered = new();

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        [
            Task.Delay(Timeout.Infinite, stoppingToken),   // keep running even without chains
            .. chains.All.Select(static c => c.ChainId).Select(id => Loop.RunPeriodicAsync(
                PollInterval, time, stop => ReconcileAsync(chains.Find(id)!).WaitAsync(stop),
                e => RpcLog.SourceNotOffered(log, id, e), stoppingToken)),
        ]);

    private async Task ReconcileAsync(GatewayChain chain)
    {
        GatewaySourceConfig[] offers = [.. chain.Sources.Select(OfferOf)];
        if (offers.Length == 0)
        {
            if (!_offered.ContainsKey(chain.ChainId)) return;
            await grains.GetHeads(chain.ChainId).OfferSource(new GatewaySourceConfig("", SourceKind.OpNode, []));
            _offered.TryRemove(chain.ChainId, out _);
            return;
        }

        string keys = string.Join('\n', offers.SelectMany(static o => o.Headers.Prepend(o.Url)));
        bool isKnown = _offered.TryGetValue(chain.ChainId, out (long At, string Keys) last) && last.Keys == keys;
        if (isKnown && time.GetElapsedTime(last.At) < OfferPeriod) return;

        // Always send new settings, including changes made while the gateway was down. Sources configured in the silos take
        // precedence.
        if (isKnown && await views.FindAsync(chain.ChainId) is not { Source: null }) return;
        await grains.GetHeads(chain.ChainId).OfferSource(
            offers is [var only] ? only : offers[0] with { Others = offers[1..] });
        _offered[chain.ChainId] = (time.GetTimestamp(), keys);
    }

    private static GatewaySourceConfig OfferOf(TrustedSourceSettings source) => new(
        source.Url.AbsoluteUri, source.Kind ?? SourceKind.OpNode,
        [.. source.Headers.SelectMany(static h => new[] { h.Name, h.Value })],
        IsKindInferred: source.Kind is null or SourceKind.Supernode, DuplicateOf: source.DuplicateOf);
}
