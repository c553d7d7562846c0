using System.Diagnostics.Metrics;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Json;
using OpSync.Gateway.Live;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Telemetry;

/// <summary>Gateway and chain metrics of the <c>OpSync.Gateway</c> meter.</summary>
internal sealed class GatewayMetrics : IDisposable
{
    private readonly Meter _meter = new("OpSync.Gateway");
    private readonly GrainReportReader _reports;
    private readonly FleetMetrics _fleet;
    private readonly TokenMetrics _tokens;
    private volatile ChainJson[] _chains = [];
    private volatile Measurement<int>[] _open = [];
    private volatile Measurement<int>[] _stalled = [];
    private volatile Measurement<long>[] _reorgs = [];
    private volatile Dictionary<ulong, HeadsReport> _heads = [];

    public GatewayMetrics(
        LocalStreamDirectory streams, CallerBudget budget, LiveFeeds feeds,
        GatewayClock clock, GrainReportReader reports, FleetMetrics fleet, TokenMetrics tokens)
    {
        _reports = reports;
        _fleet = fleet;
        _tokens = tokens;
        _meter.CreateObservableGauge(
            "opsync.gateway.streams", () => streams.Slots.Used, "{stream}", "Open block streams.");
        _meter.CreateObservableGauge(
            "opsync.gateway.block.bytes", () => budget.Used, "By", "Bytes of blocks being sent to callers.");
        _meter.CreateObservableGauge(
            "opsync.gateway.subscribers", () => feeds.Slots.Used, "{subscriber}", "Subscribers of live events.");
        _meter.CreateObservableGauge(
            "opsync.gateway.uptime", () => clock.Uptime.TotalSeconds, "s", "Time since the gateway started.");
        Chain("opsync.chain.blocks", "{block}", "Blocks stored.", static c => c.Blocks);
        Chain("opsync.chain.height", "{block}", "Height of the highest block stored.", static c => c.Stored?.Number ?? 0);
        _meter.CreateObservableGauge("opsync.chain.ranges", () => _open, "{range}", "Open ranges.");
        Chain("opsync.chain.state", null, "Sync state: 0 off, 1 waiting, 2 behind, 3 caught up, 4 live.", StateOf);
        Chain("opsync.chain.unsafe.height", "{block}", "Height of the unsafe head.", static c => c.Unsafe?.Number);
        Chain("opsync.chain.safe.height", "{block}", "Height of the safe head.", static c => c.Safe?.Number);
        Chain("opsync.chain.finalized.height", "{block}", "Height of the finalized head.",
            static c => c.Finalized?.Number);
        Chain("opsync.chain.source.answers", null, "1 if a trusted source is responding, otherwise 0.",
            static c => c.SourceAnswers is { } answers ? Convert.ToInt32(answers) : null);
        _meter.CreateObservableGauge<int>(
            "opsync.source.counts", MeasureSources, null, "1 if the trusted source is included in the quorum, otherwise 0.");
        Chain("opsync.chain.missing", "{block}", "Blocks missing below the unsafe head of a followed chain.",
            static c => c.Missing);
        Chain("opsync.chain.lag", "s", "Age of the unsafe head.", static c => c.Lag);
        Chain("opsync.chain.states.done", null, "Progress of the current or last state sync, from 0 to 1.",
            static c => c.StateSync?.ShareDone);
        _meter.CreateObservableGauge(
            "opsync.chain.ranges.stalled", () => _stalled, "{range}", "Stalled ranges, by reason.");
        _meter.CreateObservableCounter("opsync.chain.reorgs", () => _reorgs, "{reorg}", "Reorgs of the canonical chain.");
        Chain("opsync.chain.peers", "{peer}", "Known peers.", static c => c.Peers);
        Chain("opsync.chain.peers.usable", "{peer}", "Peers that can currently serve requests.", static c => c.UsablePeers);
        Chain("opsync.chain.gossip.mesh.peers", "{peer}", "Gossip mesh peers, summed over all silos.",
            c => _heads.GetValueOrDefault(c.ChainId)?.MeshPeers);
        _meter.CreateObservableCounter<long>(
            "opsync.chain.new.blocks", MeasureOrigins, "{block}", "Blocks that extended the chain, by origin: gossip or fetch.");
    }

    /// <summary>Refreshes all chains for subsequent measurements. An unreadable chain has no series.</summary>
    public async Task RefreshAsync(GatewayChains chains, ChainViewCache views)
    {
        ChainJson[] readable = [.. (await views.ListAsync(chains.All)).Where(static c => c.Problem is null)];
        (ChainView View, RangeReport[] Ranges)[] all =
            await Task.WhenAll(readable.Select(chain => ReadAsync(views, chains.Find(chain.ChainId)!)));
        List<Measurement<int>> open = [];
        List<Measurement<int>> stalled = [];
        List<Measurement<long>> reorgs = [];
        Dictionary<ulong, HeadsReport> heads = [];
        foreach ((ChainView view, RangeReport[] ranges) in all)
        {
            ChainJson chain = view.Chain;
            if (view.Heads is { Reorganisations: var latest })
                reorgs.Add(new(latest is [.., var last] ? last.Sequence : 0, ChainLabels.Of(chain.ChainId, chain.Name)));
            open.Add(new Measurement<int>(view.Report.Ranges.Length, ChainLabels.Of(chain.ChainId, chain.Name)));
            if (view is { IsStale: false, Heads: { } current }) heads[chain.ChainId] = current;
            stalled.AddRange(ranges.Where(static r => r.IsStalled).CountBy(static r => r.Obstacle!.Code).Select(
                reason => new Measurement<int>(
                    reason.Value, ChainLabels.Of(chain.ChainId, chain.Name, "reason", reason.Key))));
        }

        _chains = readable;
        _open = [.. open];
        _stalled = [.. stalled];
        _reorgs = [.. reorgs];
        _heads = heads;
        _tokens.Refresh([.. all.Select(static chain => chain.View)]);
        await _fleet.RefreshAsync();
    }

    public void Dispose() => _meter.Dispose();

    private async Task<(ChainView View, RangeReport[] Ranges)> ReadAsync(ChainViewCache views, GatewayChain chain)
    {
        ChainView view = await views.GetAsync(chain);
        IEnumerable<string> open = view.IsStale ? [] : view.Report.Ranges.Select(static r => r.Id);
        return (view, await Task.WhenAll(open.Select(id => _reports.OfRangeAsync(chain.ChainId, id))));
    }

    private IEnumerable<Measurement<int>> MeasureSources() =>
        from chain in _chains
        from source in chain.Sources ?? []
        select new Measurement<int>(
            source.Problem is null ? 1 : 0, ChainLabels.Of(chain.ChainId, chain.Name, "source", source.Host));

    private IEnumerable<Measurement<long>> MeasureOrigins()
    {
        foreach (ChainJson chain in _chains)
        {
            if (_heads.GetValueOrDefault(chain.ChainId)?.Gossip is not { } gossip) continue;
            yield return new(gossip.GossipedBlocks, ChainLabels.Of(chain.ChainId, chain.Name, "origin", "gossip"));
            yield return new(gossip.FetchedBlocks, ChainLabels.Of(chain.ChainId, chain.Name, "origin", "fetch"));
        }
    }

    /// <summary>Creates a gauge with a series for each chain whose value is known.</summary>
    private void Chain(string name, string? unit, string description, Func<ChainJson, double?> value) =>
        _meter.CreateObservableGauge(
        name,
        () => from chain in _chains
              let known = value(chain)
              where known is not null
              select new Measurement<double>(known.Value, ChainLabels.Of(chain.ChainId, chain.Name)),
        unit,
        description);

    private static double? StateOf(ChainJson chain) =>
        Enum.TryParse(chain.State, ignoreCase: true, out FollowState state) ? (int)state : null;
}
