using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>A chain's report and its contiguous runs.</summary>
/// <param name="Heads">The head grain's report, or null if unavailable.</param>
internal sealed record ChainView(ChainReport Report, BlockRun[] Islands, HeadsReport? Heads, ChainJson Chain);

/// <summary>Caches chain snapshots, refreshing each at most once per second.</summary>
internal sealed class ChainViewCache(
    GatewayChains served, IGrainFactory grains, HeadsReportCache heads,
    StateReportCache states, TimeProvider time, ILogger<ChainViewCache> log)
{
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(1);

    private PerChainCache<ChainView> Views => field ??= new(id => LoadAsync(served.Find(id)!), time);

    /// <summary>Returns a snapshot that is at most one second old.</summary>
    public Task<ChainView> GetAsync(GatewayChain chain) => Views.GetAsync(chain.ChainId);

    /// <summary>
    /// Returns chain summaries. An unreadable chain is listed with a problem. The call fails if no chain is readable or a grain
    /// call times out.
    /// </summary>
    public async Task<ChainJson[]> ListAsync(IReadOnlyList<GatewayChain> chains)
    {
        List<ChainJson> shown = [];
        ExceptionDispatchInfo? failure = null;
        foreach (GatewayChain chain in chains)
        {
            try
            {
                shown.Add((await GetAsync(chain)).Chain);
            }
            catch (Exception e) when (e is not (TimeoutException or OperationCanceledException))
            {
                failure = ExceptionDispatchInfo.Capture(e);
                Log.Unreadable(log, $"chain {chain.Name}", null, chain.Spec.ChainId, null, null, e);
                shown.Add(Unread(chain));
            }
        }

        if (failure is not null && shown.TrueForAll(static c => c.Problem is not null) && !await IsUnopenedAsync(chains[0]))
            failure.Throw();
        return [.. shown];
    }

    /// <summary>True if the store reports why it is not open, for example an unmounted disk.</summary>
    private async Task<bool> IsUnopenedAsync(GatewayChain chain)
    {
        Task<StoreReport?> pending = FindStoreAsync(chain.ChainId).WaitAsync(StoreTimeout, time);
        await ((Task)pending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return pending.IsCompletedSuccessfully && await pending is { Problem: not null, Bytes: 0 };
    }

    private static ChainJson Unread(GatewayChain chain) => new()
    {
        ChainId = chain.ChainId,
        Name = chain.Name,
        Problem = "Chain status is unavailable. See the gateway log for the cause.",
    };

    private async Task<ChainView> LoadAsync(GatewayChain chain)
    {
        ChainReport report = await grains.GetChain(chain.ChainId).GetReport();
        HeadsReport? tip = await heads.FindAsync(chain.ChainId);
        TrustedHeads reported = await heads.FindSourceAsync(chain.ChainId);

        // Read after the heads, so that the runs include every block that the heads report as stored.
        BlockRun[] runs = (await grains.GetReader(chain.ChainId).GetRuns(new BlockRange(0, long.MaxValue))).Runs;
        ulong blocks = 0;
        foreach (BlockRun run in runs) blocks += run.Range.Count;
        ChainJson shown = new()
        {
            ChainId = chain.ChainId,
            Name = chain.Name,
            Stored = runs is [.., { } last] ? new BlockId(last.Range.Last, last.LastHash) : null,
            Safe = Head(report, TrustRank.Safe, reported.Safe),
            Finalized = Head(report, TrustRank.Finalized, reported.Finalized),
            Blocks = blocks,
            Anchors = report.Anchors.Length,
            OpenRanges = report.RangeIds.Length,
            Peers = report.PeerIds.Length,
            UsablePeers = report.UsablePeerIds.Length,
            Note = HeadsReportCache.Unreadable,
            Store = await FindStoreAsync(chain.ChainId),
            StateSync = await states.FindAsync(chain.ChainId),
        };
        return new ChainView(report, runs, tip, tip is null ? shown : shown.WithHeads(tip, chain.Spec, time.GetUtcNow()));
    }

    private async Task<StoreReport?> FindStoreAsync(ulong chain)
    {
        try
        {
            return await grains.GetPruner(chain).Reconcile();
        }
        catch (Exception e) when (UnavailableErrors.Is(e) || e is ArgumentException)
        {
            return null;   // older silos do not have this grain
        }
    }

    /// <summary>
    /// Returns the higher of the trusted source's head and the highest anchor of at least the given rank. An unknown head is
    /// null, never zero or another head.
    /// </summary>
    private static BlockId? Head(ChainReport report, TrustRank rankMin, BlockId? reported)
    {
        BlockId? anchor = report.Anchors.Where(a => a.Rank >= rankMin).Select(a => (BlockId?)a.Block).MaxBy(b => b?.Number);
        return anchor is { } a && !(reported?.Number > a.Number) ? anchor : reported;
    }
}
