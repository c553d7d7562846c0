using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Output;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Fetching;
using OpSync.Silo.Hosting;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Sync;

/// <summary>Syncs one range, or to one target block, using an in-process silo.</summary>
internal sealed class SyncSession(ChainSpec chain, DataDirectory store, PeerIdentity identity, SyncPlan plan)
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>Time without progress after which the sync is abandoned, if no overall timeout is set.</summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Timeout for a chain head to become known, unless the overall timeout is shorter.</summary>
    private static readonly TimeSpan HeadTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Runs until the range ends, the deadline passes, or <paramref name="cancellationToken"/> is canceled.</summary>
    public Task<SyncOutcome> RunAsync(Action<RangeReport, TimeSpan> progress, CancellationToken cancellationToken) =>
        WithSiloAsync(async host =>
    {
        SyncOutcome outcome = await FillAsync(host.Services.GetRequiredService<IGrainFactory>(), progress, cancellationToken);
        StoreWriterStats stats = host.Services.GetRequiredService<StoreWriterStats>();
        using Process self = Process.GetCurrentProcess();
        return outcome with
        {
            Commits = stats.Commits,
            SecondsToFirstBlock = stats.FirstCommitAt is { } at ? (at - self.StartTime.ToUniversalTime()).TotalSeconds : 0,
            Quarantined = host.Services.GetRequiredService<VerifierStats>().Quarantined,
        };
    }, cancellationToken);

    /// <summary>Runs until the chain is complete up to a block, or no data source has the block.</summary>
    /// <param name="to">A hash, or <c>safe</c>, <c>finalized</c> or <c>unsafe</c>.</param>
    /// <param name="first">Lowest required block, or null.</param>
    /// <param name="progress">Receives the status of the backfill range, if there is one.</param>
    public Task<TargetReport> SyncToTargetAsync(
        string to, ulong? first, Action<RangeReport, TimeSpan> progress, CancellationToken cancellationToken) =>
        WithSiloAsync(async host =>
        {
            IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
            Stopwatch watch = Stopwatch.StartNew();
            await AddPeersAsync(grains);
            TargetPost post = Hash32.TryParse(to, out Hash32 hash)
                ? new TargetPost(hash, null, TrustRank.Configured, first)
                : await FindHeadAsync(grains, to, cancellationToken) with { First = first };
            ISyncManagerGrain manager = grains.GetSyncManager(chain.ChainId);
            DateTimeOffset? deadline = TimeProvider.System.GetUtcNow() + plan.Timeout - watch.Elapsed;
            TargetPostResult posted = await manager.Post(post with { Deadline = deadline });
            if (posted.Report is null) throw new CommandFailedException(posted.Refusal ?? "The request was refused.");
            TargetReport target = posted.Report;
            await WatchAsync(watch, async () =>
            {
                target = (await manager.List()).First(t => t.Hash == post.Hash);
                RangeReport? range = target.RangeId is { } id ? await grains.GetRange(chain.ChainId, id).GetReport() : null;
                if (range is not null) progress(range, watch.Elapsed);
                return (target.State != TargetState.Running, (range?.Stored, range?.Cursor));
            }, cancellationToken, endsInTime: true);
            return target;
        }, cancellationToken);

    /// <summary>Runs until the state of a stored block is downloaded or the download fails.</summary>
    /// <param name="progress">Receives status updates.</param>
    /// <param name="cancellationToken">Stops waiting. Repeating the call resumes the download.</param>
    public Task<StateReport> FetchStateAsync(BlockId block, Action<StateReport> progress, CancellationToken cancellationToken) =>
        WithSiloAsync(async host =>
        {
            IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
            Stopwatch watch = Stopwatch.StartNew();
            await AddPeersAsync(grains);
            IStateSyncGrain states = grains.GetStateSync(chain.ChainId);
            StateSyncPostResult posted = await states.Post(block);
            StateReport report = posted.Report ?? throw new CommandFailedException(posted.Refusal ?? "The request was refused.");
            await WatchAsync(watch, async () =>
            {
                report = (await states.List()).First(s => s.Block == block);
                progress(report);
                return (report.State != StateSyncState.Running, report.Stored);
            }, cancellationToken);
            return report;
        }, cancellationToken);

    private async Task<T> WithSiloAsync<T>(Func<IHost, Task<T>> work, CancellationToken cancellationToken)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.SetLevels(plan.LogLevel, cancellationToken, hasQuietShutdown: true)
            .AddProvider(new StderrLoggerProvider(plan.LogLevel));
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = TimeSpan.FromSeconds(8));
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains =
            [
                new ServedChain(chain, store.Blocks)
                {
                    Tries = StateTries.In(store),
                    Options = new ChainOptions
                    {
                        Following = new FollowOptions
                        {
                            IsOn = plan.Anchor is null,
                            Signer = plan.Signer,
                            IsNetworkSigner = plan is { Signer: not null, HasSignerOption: false },
                            Finality = FinalityMode.Proven,   // no error may advise a setting that this command does not read
                            Sources = plan.Source is { } source ? [source] : [],
                        },
                        Endpoints = plan.Endpoints,
                    },
                },
            ],
            State = store.State,
            Identity = identity,
            Keys = plan.Keys,
            Peers = plan.Peers,
            Links = plan.Links,
            MemoryBudget = plan.MemoryBudget,
        });
        using IHost host = builder.Build();
        await host.StartAsync(cancellationToken);
        Task<T> done = work(host);
        await Task.WhenAny(done);

        // If the work failed, its exception is more informative than one from stopping.
        await host.StopAsync(CancellationToken.None).ConfigureAwait(
            done.IsCompletedSuccessfully ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.SuppressThrowing);
        return await done;
    }

    /// <summary>Polls until an operation ends, times out, stalls or is canceled.</summary>
    /// <param name="poll">Returns whether the operation has ended, and a marker that changes on progress.</param>
    /// <param name="endsInTime">True if the operation enforces the deadline itself.</param>
    private async Task WatchAsync(
        Stopwatch watch, Func<Task<(bool HasEnded, object Mark)>> poll, CancellationToken cancellationToken,
        bool endsInTime = false)
    {
        object? last = null;
        TimeSpan movedAt = default;
        while (await poll() is (false, var mark) && !cancellationToken.IsCancellationRequested)
        {
            if (!mark.Equals(last))
            {
                last = mark;
                movedAt = watch.Elapsed;
            }

            bool isOver = plan.Timeout is null
                ? watch.Elapsed - movedAt >= StallTimeout
                : !endsInTime && watch.Elapsed >= plan.Timeout;
            if (isOver) return;
            await Task.Delay(PollPeriod, CancellationToken.None);
        }
    }

    private async Task<TargetPost> FindHeadAsync(IGrainFactory grains, string name, CancellationToken cancellationToken)
    {
        Anchor head = await HeadAsync(
            grains, h => SelectHead(h, name),
            h => $"The chain has no {name} head yet: {h.Source?.Problem ?? h.FinalityWait ?? h.FinalityNotice ?? h.Text}",
            cancellationToken);
        return new TargetPost(head.Hash, head.Number, head.Rank);
    }

    /// <summary>A single sync does not wait for a proof of finality, so an unproven block gets only the rank safe.</summary>
    /// <remarks>A claim at or below the finalized head adds nothing, and its source may have stalled on a dead branch.</remarks>
    internal static Anchor? SelectHead(HeadsReport heads, string name)
    {
        (BlockId? block, TrustRank rank) = name switch
        {
            "safe" => (IsAboveFinalized(heads.ClaimedSafe) ? heads.ClaimedSafe : heads.Safe?.Id, TrustRank.Safe),
            "finalized" when IsAboveFinalized(heads.ClaimedFinalized) => (heads.ClaimedFinalized, TrustRank.Safe),
            "finalized" => (heads.Finalized?.Id, TrustRank.Finalized),
            _ => (heads.Unsafe?.Id, TrustRank.Signed),
        };
        return block is { } found ? new Anchor(found, rank) : null;

        bool IsAboveFinalized(BlockId? claim) =>
            claim is { } claimed && (heads.Finalized is not { } proven || claimed.Number > proven.Id.Number);
    }

    /// <summary>Waits for a head of the chain.</summary>
    /// <param name="explain">Builds the error message on timeout.</param>
    private async Task<Anchor> HeadAsync(
        IGrainFactory grains, Func<HeadsReport, Anchor?> which, Func<HeadsReport, string> explain,
        CancellationToken cancellationToken)
    {
        bool hasShortDeadline = plan.Timeout < HeadTimeout;
        TimeSpan timeout = hasShortDeadline ? plan.Timeout!.Value : HeadTimeout;
        for (Stopwatch watch = Stopwatch.StartNew(); ;)
        {
            HeadsReport heads = await grains.GetHeads(chain.ChainId).GetReport();
            if (which(heads) is { } head) return head;
            if (watch.Elapsed > timeout)
                throw hasShortDeadline ? new DeadlineException(explain(heads)) : new CommandFailedException(explain(heads));
            await Task.Delay(PollPeriod, cancellationToken);
        }
    }

    /// <summary>Registers the plan's peers and RPC endpoints.</summary>
    /// <param name="only">ID of the only peer to register now; null for all.</param>
    /// <returns>The current report of each peer and of the chain.</returns>
    private async Task<(Dictionary<string, PeerReport> Peers, ChainReport Chain)> AddPeersAsync(
        IGrainFactory grains, string? only = null)
    {
        Dictionary<string, PeerReport> before = [];
        IChainGrain grain = grains.GetChain(chain.ChainId);
        foreach (IGrouping<string, NamedPeer> peer in plan.Addresses.GroupBy(static p => p.Id))
        {
            before[peer.Key] = only is null || only == peer.Key
                ? await grain.AddPeer(peer.Key, [.. peer.Select(static p => p.Address)], configured: true)
                : await grains.GetPeer(peer.Key).GetReport();
        }

        foreach (BlockEndpoint endpoint in plan.Endpoints)
            before[endpoint.Key.Value] = await grain.AddPeer(endpoint.Key.Value, [endpoint.Address], configured: true);

        // Peers from earlier runs in this directory are also used, so include them in the report.
        ChainReport known = await grain.GetReport();
        foreach (string id in known.PeerIds) before.TryAdd(id, await grains.GetPeer(id).GetReport());
        if (before.Count == 0) throw new UsageException("No peers are known yet. Specify --peer PEER or --endpoint URL.");
        return (before, known);
    }

    private async Task<SyncOutcome> FillAsync(
        IGrainFactory grains, Action<RangeReport, TimeSpan> progress, CancellationToken cancellationToken)
    {
        Stopwatch watch = Stopwatch.StartNew();
        (Dictionary<string, PeerReport> before, ChainReport known) = await AddPeersAsync(grains, plan.FirstPeer);
        if (plan.Anchor is null)
        {
            // A block that the sequencer signed is the anchor.
            await HeadAsync(
                grains, static h => SelectHead(h, "unsafe"),
                h => $"No signed block was received within {watch.Elapsed.TotalSeconds:0} s. Specify --anchor NUMBER:HASH, "
                    + $"or a peer that takes part in gossip. {h.Text}",
                cancellationToken);
        }

        RangePostResult posted = await grains.GetChain(chain.ChainId).PostRange(
            new RangePost(plan.First, plan.Last, plan.Anchor, plan.AnchorRank, null, 0));
        if (posted.RangeId is null) throw new CommandFailedException(posted.Refusal ?? "The range was rejected.");

        // Cancel ranges left open by earlier runs, which would otherwise claim overlapping heights.
        foreach (string id in known.RangeIds)
        {
            if (id != posted.RangeId) await grains.GetChain(chain.ChainId).CancelRange(id);
        }

        ISyncRangeGrain range = grains.GetRange(chain.ChainId, posted.RangeId);
        RangeReport report = await range.GetReport();
        ulong storedBefore = report.Stored;
        if (plan.FirstPeer is not null)
        {
            await WatchAsync(
                watch, async () => ((await range.GetReport()).Stall == StallReason.HashMismatch, 0), cancellationToken);
            await AddPeersAsync(grains);
        }

        await WatchAsync(watch, async () =>
        {
            report = await range.GetReport();
            progress(report, watch.Elapsed);
            return (report.State >= RangeState.Complete, (report.Stored, report.Cursor));
        }, cancellationToken);
        TimeSpan total = watch.Elapsed;
        List<PeerReport> peers = [];
        foreach ((string id, PeerReport earlier) in before) peers.Add(Since(earlier, await grains.GetPeer(id).GetReport()));
        return new SyncOutcome(report, peers, total, storedBefore) { Interrupted = cancellationToken.IsCancellationRequested };
    }

    /// <summary>Returns the counter deltas for this run, since counters persist across runs.</summary>
    private static PeerReport Since(PeerReport earlier, PeerReport now) => now with
    {
        Requests = now.Requests - earlier.Requests,
        Ok = now.Ok - earlier.Ok,
        NotFound = now.NotFound - earlier.NotFound,
        RateLimited = now.RateLimited - earlier.RateLimited,
        Timeouts = now.Timeouts - earlier.Timeouts,
        Failed = now.Failed - earlier.Failed,
        Malformed = now.Malformed - earlier.Malformed,
        Rejected = now.Rejected - earlier.Rejected,
    };
}
