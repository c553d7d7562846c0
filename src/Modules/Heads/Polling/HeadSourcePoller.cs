using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Grains;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.Gossip;
using OpSync.Modules.Heads.SourceReports;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.Sync.Fetching;

namespace OpSync.Modules.Heads.Polling;

/// <summary>
/// Polls trusted sources and L1 endpoints for the head grains on this silo, so that each is polled once per cluster. Polling
/// stops automatically when a grain moves to another silo.
/// </summary>
internal sealed class HeadSourcePoller(
    JsonRpcClient client, ChainRegistry chains, SignedBlockFetcher signed, IGrainFactory grains, HeadSourcePollerOptions options,
    TimeProvider time,
    ILogger<HeadSourcePoller> log)
    : IHeadSourcePoller, IHostedService, IDisposable
{
    /// <summary>Polling stops if the grain has not renewed its request for this long.</summary>
    private static readonly TimeSpan LeaseDuration = TimeSpan.FromSeconds(15);

    /// <summary>Gossip counts as interrupted once its next block is this late.</summary>
    private static readonly TimeSpan GossipDelayMax = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<ulong, PolledChain> _polled = new();
    private readonly SourcePeerReader _peers = new(client, time);
    private readonly CancellationTokenSource _stopping = new();

    private sealed class PolledChain
    {
        public long RenewedAt;
        public long GossipAt = long.MinValue;
        public bool IsSignerInDoubt;
        public Task Polling = Task.CompletedTask;
        public string? SignerProblem;
    }

    /// <summary>A polled source and its last result.</summary>
    private sealed record PolledSource(TrustedSourceClient Poll, SourcePollSchedule Schedule, SourceServerResolver Resolver)
    {
        /// <summary>Completes when the next poll is due.</summary>
        public Task Pending { get; set; } = Task.CompletedTask;

        /// <summary>True if another source of the chain could be the same node.</summary>
        public bool IsOneOfSeveral { get; set; }

        public string? Problem { get; set; } = "";   // empty until the first result is logged

        /// <summary>True once the source's kind has been checked for the op-supernode warning.</summary>
        public bool IsKnown { get; set; }

        /// <summary>The last L1 block of a proof that was logged as non-canonical.</summary>
        public BlockId? LoggedL1Block { get; set; }
    }

    public (ChainSpec Spec, FollowOptions Following)? Find(ulong chainId) =>
        chains.SpecOf(chainId) is { } spec ? (spec, chains.Get(chainId).Options.Following) : null;

    public void KeepPolling(ulong chainId, bool isSignerInDoubt = false)
    {
        if (Find(chainId) is not { } chain) return;
        PolledChain polled = _polled.GetOrAdd(chainId, static _ => new PolledChain());
        lock (polled)
        {
            polled.IsSignerInDoubt = isSignerInDoubt;
            polled.RenewedAt = time.GetTimestamp();
            bool isAny = chain.Following.Source is not null || chain.Following is { L1: not null, SystemConfig: not null };
            if (isAny && polled.Polling.IsCompleted && !_stopping.IsCancellationRequested)
                polled.Polling = Task.Run(() => PollLoopAsync(chains.Get(chainId), polled));
        }
    }

    public void OnGossip(ulong chainId)
    {
        if (_polled.TryGetValue(chainId, out PolledChain? polled)) polled.GossipAt = time.GetTimestamp();
    }

    public Task<BlockId?> FindSignedAsync(ulong chainId, ulong number, CancellationToken cancellationToken) =>
        Find(chainId) is { } chain ? signed.FindAsync(chain.Spec, number, cancellationToken) : Task.FromResult<BlockId?>(null);

    public Task<SourceBlockResult> FindBlockAsync(ulong chainId, IReadOnlyList<SourceEndpoint> sources, ulong number) =>
        new SourceBlockReader(client, chainId).FindAsync(sources, number, _stopping.Token);

    public Task<SourceBlockResult> FindTaggedAsync(ulong chainId, SourceEndpoint source, string tag) =>
        new SourceBlockReader(client, chainId).FindTaggedAsync(source, tag, _stopping.Token);

    public IReadOnlyList<SourcePeers> FindSourcePeers(ulong chainId) =>
        _peers.Find(chainId, Find(chainId)?.Following.Sources ?? []);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_polled.Values.Select(w => w.Polling)).WaitAsync(cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _stopping.Dispose();

    private async Task PollLoopAsync(ServedChain chain, PolledChain polled)
    {
        ulong chainId = chain.Spec.ChainId;
        Dictionary<string, PolledSource> sources = [];
        long signerAt = long.MinValue;
        Task signer = Task.CompletedTask;
        using CancellationTokenSource ended = new();
        NewHeadsSubscription announcements = new(client, () => ListAnnouncers(chain.Options, polled), time, log);
        Task subscription = announcements.RunAsync(ended.Token);
        while (!_stopping.IsCancellationRequested && time.GetElapsedTime(polled.RenewedAt) < LeaseDuration)
        {
            try
            {
                FollowOptions following = chain.Options.Following;   // the configuration may have changed
                if (following is { L1: { } l1, SystemConfig: { } contract }
                    && signer.IsCompleted && IsSignerDue(signerAt, polled))
                {
                    signerAt = time.GetTimestamp();
                    signer = PollSignerAsync(chainId, l1, contract, polled);   // a slow L1 must not delay the sources
                }

                // Poll all sources concurrently, without waiting for slow ones.
                IReadOnlyList<SourceEndpoint> endpoints = following.Sources;
                foreach (string gone in sources.Keys.Except(endpoints.Select(static e => e.Key)).ToArray()) sources.Remove(gone);
                foreach (SourceEndpoint endpoint in endpoints)
                {
                    if (!sources.TryGetValue(endpoint.Key, out PolledSource? source)
                        || !source.Poll.HasSettings(endpoint, following.L1))
                    {
                        sources[endpoint.Key] = source = new PolledSource(
                            new TrustedSourceClient(client, endpoint, chain.LiveSpec, time, following.L1),
                            new SourcePollSchedule(options.SourcePeriod), new SourceServerResolver(endpoint.Url, time));
                    }

                    source.IsOneOfSeveral = endpoints.Count > 1;
                    if (source.Pending.IsCompleted) source.Pending = PollSourceAsync(chain.Spec, polled, source, announcements);
                }
            }
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                SharedLog.DeliveryFailed(log, nameof(IHeadGrain), 1, e);
                await DelayAsync(options.SourcePeriod).ConfigureAwait(false);
            }

            Task period = DelayAsync(options.SourcePeriod);
            await Task.WhenAny(sources.Values.Select(static s => s.Pending).Append(period)).ConfigureAwait(false);
        }

        await ended.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(sources.Values.Select(static s => s.Pending).Concat([signer, subscription])).ConfigureAwait(false);
    }

    /// <summary>Returns the endpoints to subscribe to: none while gossip works, because providers charge for that.</summary>
    private IEnumerable<SourceEndpoint> ListAnnouncers(ChainOptions chain, PolledChain polled)
    {
        IReadOnlyList<SourceEndpoint> sources = chain.Following.Sources;
        if (sources.Count == 0 || HasGossip(polled, options.SourcePeriod)) return [];
        return sources.Where(static s => s.Kind != SourceKind.OpNode)
            .Concat(chain.Endpoints.Select(static e => new SourceEndpoint(e.Url, null, e.Headers)));
    }

    private bool HasGossip(PolledChain polled, TimeSpan interval) =>
        polled.GossipAt != long.MinValue && time.GetElapsedTime(polled.GossipAt) < interval + GossipDelayMax;

    private bool IsSignerDue(long last, PolledChain polled)
    {
        if (last == long.MinValue) return true;
        TimeSpan elapsed = time.GetElapsedTime(last);
        if (polled.SignerProblem is not null) return elapsed >= options.SignerRetry;
        return elapsed >= (polled.IsSignerInDoubt ? options.SignerDoubtPeriod : options.SignerPeriod);
    }

    /// <summary>Polls a source, reports its heads, and waits until its next poll is due.</summary>
    private async Task PollSourceAsync(
        ChainSpec chain, PolledChain polled, PolledSource source, NewHeadsSubscription announcements)
    {
        ulong chainId = chain.ChainId;
        long startedAt = time.GetTimestamp();
        TimeSpan interval = options.SourcePeriod;
        Task<ulong> announced = announcements.Next;   // before the poll, whose response may predate an announcement
        try
        {
            if (source.IsOneOfSeveral)
                await source.Resolver.RefreshAsync(source.Problem is not null, _stopping.Token).ConfigureAwait(false);
            (SourceUpdate update, CallProblem? problem) = await source.Poll.PollAsync(_stopping.Token)
                .ConfigureAwait(false);
            LogChanges(chain, source, update, problem);
            if (problem?.Fault == CallFault.Limited) interval = source.Schedule.OnRateLimited(problem.RetryAfter);
            else if (update.Unsafe is { } head) interval = IntervalAfter(head.Id.Number, chain, polled, source.Schedule);
            update = update with { Server = source.Resolver.Server };
            await grains.GetHeads(chainId).ReportSourceHeads(update).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!_stopping.IsCancellationRequested) SharedLog.DeliveryFailed(log, nameof(IHeadGrain), 1, e);
        }

        Task due = DelayAsync(interval - time.GetElapsedTime(startedAt));
        while (await Task.WhenAny(due, announced).ConfigureAwait(false) != due)
        {
            if (source.Schedule.OnAnnounced(await announced.ConfigureAwait(false))) return;
            announced = announcements.Next;
        }
    }

    private void LogChanges(ChainSpec chain, PolledSource source, SourceUpdate update, CallProblem? problem)
    {
        ulong chainId = chain.ChainId;
        string name = NameOf(source.Poll.Endpoint.Url);
        if (problem is not null && source.Problem is null or "") Log.SourceFailed(log, name, chainId, problem.ForLog());
        if (problem is null && source.Problem is not null)
            Log.SourceResponding(log, name, chainId, update.Safe?.Id.Number, update.Finalized?.Id.Number);
        source.Problem = problem?.Text;

        if (problem is null && !source.IsKnown && Networks.HasInterop(chain, time.GetUtcNow()))
        {
            if (update.Kind is not SourceKind.Supernode) Log.NoSupernode(log, name, chainId);
            source.IsKnown = true;
        }

        if (source.Poll.NonCanonicalL1Block is { } l1Block && l1Block != source.LoggedL1Block)
        {
            Log.ProofNotOnL1(log, name, chainId, l1Block);
            source.LoggedL1Block = l1Block;
        }
    }

    private TimeSpan IntervalAfter(ulong head, ChainSpec chain, PolledChain polled, SourcePollSchedule schedule)
    {
        TimeSpan blockTime = chain.TimeOf(head + 1) - chain.TimeOf(head);
        bool hasGossip = HasGossip(polled, blockTime);
        return hasGossip || blockTime <= TimeSpan.Zero ? options.SourcePeriod : schedule.OnHead(head, blockTime);
    }

    /// <summary>Waits for a time, which may be negative, or until the silo stops.</summary>
    private async Task DelayAsync(TimeSpan delay)
    {
        if (delay <= TimeSpan.Zero) return;
        await Task.Delay(delay, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task PollSignerAsync(ulong chainId, Uri l1, Address contract, PolledChain polled)
    {
        try
        {
            (SignerUpdate update, CallProblem? problem) = await L1SignerReader.ReadAsync(
                client, l1, contract, time, _stopping.Token).ConfigureAwait(false);
            if (problem is not null && polled.SignerProblem is null)
                Log.SignerNotRead(log, NameOf(l1), chainId, problem.ForLog());
            polled.SignerProblem = problem?.Text;
            await grains.GetHeads(chainId).ReportSigner(update).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!_stopping.IsCancellationRequested) SharedLog.DeliveryFailed(log, nameof(IHeadGrain), 1, e);
        }
    }

    private static string NameOf(Uri url) => url.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);
}
