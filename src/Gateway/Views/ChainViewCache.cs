using System.Collections.Concurrent;
using System.Globalization;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.StateSync;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>A chain's report and its contiguous runs.</summary>
/// <param name="Heads">The head grain's report, or null if unavailable.</param>
/// <param name="StaleFor">Age of the report or the runs if they are the last known ones; otherwise null.</param>
internal sealed record ChainView(ChainReport Report, BlockRun[] Runs, HeadsReport? Heads, ChainJson Chain, TimeSpan? StaleFor)
{
    /// <summary>True if a part is the last known one. Other grains may then hang too.</summary>
    public bool IsStale => StaleFor is not null;
}

/// <summary>
/// Caches chain snapshots, refreshing each at most once per second. Every wait is bounded, so that the status works while the
/// store or a silo is unresponsive.
/// </summary>
internal sealed class ChainViewCache(
    GatewayChains served, IGrainFactory grains, HeadsReportCache heads, StateReportCache states, GrainReportReader reports,
    Outages outages, TimeProvider time)
{
    private readonly ConcurrentDictionary<ulong, Parts> _parts = new();
    private readonly PendingCalls _storeCalls = new();

    private PerChainCache<ChainView> Views => field ??= new(id => LoadAsync(served.Find(id)!), time);

    /// <summary>Returns a snapshot that is at most one second old, or is marked as stale.</summary>
    public Task<ChainView> GetAsync(GatewayChain chain) => Views.GetAsync(chain.ChainId);

    /// <summary>Returns chain summaries. An unreadable chain is listed with a problem. Fails only if no silo responds.</summary>
    public async Task<ChainJson[]> ListAsync(IReadOnlyList<GatewayChain> chains)
    {
        outages.ThrowIfNoSiloResponds();
        return await Task.WhenAll(chains.Select(chain => reports.QueryAsync(
            $"chain {chain.Name}", async () => (await GetAsync(chain)).Chain, () => Unread(chain), chainId: chain.ChainId,
            catchesTimeout: true)));
    }

    private ChainJson Unread(GatewayChain chain) => new()
    {
        ChainId = chain.ChainId,
        Name = chain.Name,
        Problem = $"Chain status is unavailable. {outages.Current?.Text ?? "See the gateway log for the cause."}",
    };

    private async Task<ChainView> LoadAsync(GatewayChain chain)
    {
        outages.ThrowIfNoSiloResponds();
        ulong id = chain.ChainId;
        Parts parts = _parts.GetOrAdd(id, _ => new Parts(time, outages));
        Task<Reading<ChainReport>> reading = parts.Report.ReadAsync(() => grains.GetChain(id).GetReport());
        Task<StoreReport?> store =
            FindCurrentAsync(parts.Store, async () => await _storeCalls.JoinOrStartAsync(id, grains.GetPruner(id).Reconcile));
        Task<StateReport?> state = FindCurrentAsync(parts.State, () => states.FindAsync(id));
        HeadsReport? tip = await FindCurrentAsync(parts.Heads, () => heads.FindAsync(id));

        // Read after the heads, so that the runs include every block that the heads report as stored.
        Task<Reading<BlockRun[]>> readingRuns = parts.Runs.ReadAsync(() => _storeCalls.JoinNextAsync(
            id, async () => (await grains.GetReader(id).GetRuns(new BlockRange(0, long.MaxValue))).Runs));
        await Task.WhenAll(reading, readingRuns, store, state);
        (ChainReport report, TimeSpan? reportAge) = await reading;
        (BlockRun[] runs, TimeSpan? runsAge) = await readingRuns;
        ChainJson shown = Summarize(chain, report, runs, tip) with { Store = await store, StateSync = await state };
        if ((runsAge ?? reportAge) is not { } age) return new ChainView(report, runs, tip, shown, StaleFor: null);

        // Replace the head grain's note, which attributes the lack of stored blocks to the chain.
        string cause = outages.Current?.Text ?? "The store or a silo is not responding.";
        string note = string.Create(CultureInfo.InvariantCulture, $"{cause} These figures are {age.TotalSeconds:F0} s old.");
        return new ChainView(report, runs, tip, shown with { Note = note }, age);
    }

    private ChainJson Summarize(GatewayChain chain, ChainReport report, BlockRun[] runs, HeadsReport? tip)
    {
        TrustedHeads? reported = tip is null ? null : TrustedHeads.Of(tip, chain.Sources is not []);
        ulong blocks = 0;
        foreach (BlockRun run in runs) blocks += run.Range.Count;
        ChainJson shown = new()
        {
            ChainId = chain.ChainId,
            Name = chain.Name,
            Stored = runs is [.., { } last] ? new BlockId(last.Range.Last, last.LastHash) : null,
            Safe = Head(report, TrustRank.Safe, reported?.Safe),
            Finalized = Head(report, TrustRank.Finalized, reported?.Finalized),
            Blocks = blocks,
            Anchors = report.Anchors.Length,
            OpenRanges = report.RangeIds.Length,
            OpenStreams = report.OpenStreams,
            Fetching = DescribeFetching(report),
            Peers = report.PeerIds.Length,
            UsablePeers = report.UsablePeerIds.Length,
            GossipOnlyPeers = report.GossipOnlyPeerIds.Length,
            Note = HeadsReportCache.Unreadable,
        };
        return tip is null ? shown : shown.WithHeads(tip, chain.Spec, time.GetUtcNow());
    }

    private static FetchingJson? DescribeFetching(ChainReport report)
    {
        OpenRangeReport[] automatic = Array.FindAll(report.Ranges, static r => r.Kind.Rules.Listing != RangeListing.Default);
        if (automatic is [] && report.StreamBlocksPerSecond == 0) return null;
        double own = automatic.Where(static r => r.Kind.Rules.Listing == RangeListing.Own).Sum(static r => r.BlocksPerSecond);
        return new FetchingJson
        {
            BlocksPerSecond = Math.Round(own + report.StreamBlocksPerSecond, 1),
            Ranges =
            [
                .. automatic.OrderBy(static r => r.Heights.First).Select(static r => new AutomaticRangeJson
                {
                    Kind = EnumText<RangeKind>.Of(r.Kind), First = r.Heights.First, Last = r.Heights.Last, Stalled = r.IsStalled,
                }),
            ],
        };
    }

    /// <summary>Reads an optional part of the summary; null if it is unavailable.</summary>
    private static async Task<T?> FindCurrentAsync<T>(LastKnown<T?> part, Func<Task<T?>> call)
        where T : class
    {
        try
        {
            return await part.ReadAsync(call) is { StaleFor: null } current ? current.Value : null;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || e is ArgumentException)
        {
            return null;   // Orleans throws an ArgumentException while no known silo has the grain type
        }
    }

    /// <summary>
    /// Returns the higher of the trusted source's head and the highest anchor of at least the given rank. An unknown head is
    /// null, never zero or another head.
    /// </summary>
    private static BlockId? Head(ChainReport report, TrustRank rankMin, BlockId? reported)
    {
        BlockId? anchor = report.Anchors.Where(a => a.Rank >= rankMin).Select(a => (BlockId?)a.Block).MaxBy(b => b?.Number);
        return anchor is { } a && (reported is not { } head || head.Number <= a.Number) ? anchor : reported;
    }

    private sealed class Parts(TimeProvider time, Outages outages)
    {
        public LastKnown<ChainReport> Report { get; } = LastKnown.ForStatus<ChainReport>(time, outages);

        public LastKnown<BlockRun[]> Runs { get; } = LastKnown.ForStatus<BlockRun[]>(time, outages);

        public LastKnown<HeadsReport?> Heads { get; } = LastKnown.ForStatus<HeadsReport?>(time, outages);

        public LastKnown<StoreReport?> Store { get; } = LastKnown.ForStatus<StoreReport?>(time, outages);

        public LastKnown<StateReport?> State { get; } = LastKnown.ForStatus<StateReport?>(time, outages);
    }
}
