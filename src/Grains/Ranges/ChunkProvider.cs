using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Sync.Chains;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Answers a stream's request for a chunk: finds its blocks in the store, or opens a range for them.</summary>
/// <remarks>Its calls interleave with all others, so the core may have changed after each await.</remarks>
/// <param name="commit">Executes a decision.</param>
internal sealed class ChunkProvider(
    ulong chainId, ChainCore core, ChainAnchors anchors, RangeOpener opener, IBlockStores stores,
    Func<ChainDecision, Task> commit, TimeProvider time)
{
    /// <summary>At a rate-limited peer, look-ahead would otherwise take most requests from the chunk that is awaited.</summary>
    private const int LookAheadPriority = -2;

    /// <summary>Maximum duration of a long poll. Orleans deactivates or migrates a grain only after its calls end.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1);

    /// <summary>Time for which streams share one read of the stored runs, which is the most expensive query.</summary>
    private static readonly TimeSpan RetentionLifetime = TimeSpan.FromSeconds(1);

    private readonly StreamWaitReporter _waits = new(chainId, core);
    private readonly Dictionary<string, TaskCompletionSource> _ends = [];   // by range id, for long polls
    private (Task Read, TimeSpan At)? _retention;

    private ChainTime Now => time.GetChainTime();

    private IBlockStore Store =>
        stores.Find(chainId) ?? throw new SiloNotReadyException($"This silo has no store for chain {chainId}.");

    public StreamWait[] ListWaits() => _waits.List();

    /// <returns>The status of the first chunk.</returns>
    public async Task<ChunkStatus> ProvideAsync(ChunkDemand demand)
    {
        ChunkKey[] chunks = Array.ConvertAll(demand.Chunks, ChainMessages.ToKey);
        bool dropsChunk = core.Streams.Find(demand.StreamId)?.Chunks.Except(chunks).Any() == true;
        StreamLease lease = core.Streams.Demand(demand.StreamId, demand.Caller, chunks, Now.Steady);
        StreamWaitCause? known = FindRefusal(demand) is null ? core.Chunks.FindKnownWait(lease, Now) : null;
        if (dropsChunk) await EndExpiredAsync();
        if (known is null && !await IsAnchorAcceptedAsync(demand))
        {
            lease.Wait = StreamWaitCause.Anchor;
            lease.LookedUpAt = null;
            return new ChunkStatus(ChunkState.NoAnchor, "");
        }

        (ChunkStatus first, StreamWaitCause? wait) =
            known is { } cause ? Waiting(chunks[0], cause) : await ProvideAsync(demand, chunks[0], isLookAhead: false);
        lease.Wait = wait == StreamWaitCause.Fetching ? null : wait;
        if (known is null) lease.LookedUpAt = Now.Steady;

        // Without its first chunk, a stream cannot read the others, and they would delay pruning.
        for (int i = 1; i < chunks.Length && core.Chunks.Find(chunks[i - 1]) is not null; i++)
        {
            if (core.Chunks.Find(chunks[i]) is not null) continue;
            if (core.Chunks.CheckAdmission(chunks[i], demand.Caller, isLookAhead: true, Now) is null)
                await ProvideAsync(demand, chunks[i], isLookAhead: true);
        }

        return first;
    }

    /// <returns>True if the chunk's range has ended without a failure.</returns>
    public async Task<bool> WaitAsync(ChunkRequest request, TimeSpan wait)
    {
        if (core.Chunks.Find(request.ToKey()) is not { } chunk) return false;
        if (chunk.RangeId is { } rangeId)
        {
            _ends.TryAdd(rangeId, new TaskCompletionSource());
            await _ends[rangeId].Task.WaitAtMostAsync(wait < WaitMax ? wait : WaitMax, time);
        }

        return chunk is { RangeId: null, Failure: null };
    }

    /// <summary>Ends the long polls for a range.</summary>
    public void OnClosed(string rangeId)
    {
        if (_ends.Remove(rangeId, out TaskCompletionSource? end)) end.SetResult();
    }

    public Task ReleaseAsync(string streamId, bool isClosed)
    {
        bool hadChunks = core.Streams.Find(streamId) is { Chunks: not [] };
        if (isClosed) core.Streams.Close(streamId);
        else core.Streams.Demand(streamId, caller: "", [], Now.Steady);
        return hadChunks ? EndExpiredAsync() : Task.CompletedTask;
    }

    /// <summary>Ends the expired leases and chunks, and finds out whether pruning has made room for waiting streams.</summary>
    public async Task ReviewAsync()
    {
        core.Streams.RemoveExpired(Now.Steady);
        await EndExpiredAsync();
        if (core.Streams.AwaitPruning) await UpdateRetentionAsync();
    }

    private Task EndExpiredAsync()
    {
        ChainDecision decision = new();
        core.Chunks.EndExpired(Now, decision);
        return commit(decision);
    }

    /// <summary>Returns false if the stream would not send the blocks of the chain's anchor, so none are fetched.</summary>
    private async Task<bool> IsAnchorAcceptedAsync(ChunkDemand demand)
    {
        if (demand.AnchorRanks is not { } ranks || demand.Chunks[0].SourceAnchor is not null) return true;
        if (await anchors.ChooseAsync(ToPost(demand.Chunks[0].ToKey(), demand, isLookAhead: false)) is not { } anchor)
            return false;
        foreach (BlockId head in demand.Heads)
        {
            if (await Store.LinksAsync(anchor.Block, head)) return true;
        }

        return Array.IndexOf(ranks, anchor.Rank) >= 0;
    }

    /// <returns>The chunk's status, and the reason if it may not start.</returns>
    private async Task<(ChunkStatus Status, StreamWaitCause? Wait)> ProvideAsync(
        ChunkDemand demand, ChunkKey key, bool isLookAhead)
    {
        string caller = demand.Caller;
        Chunk? chunk = core.Chunks.Find(key);
        if (chunk is { Failure: { } failure }) return (Fail(key, failure), null);
        if (chunk is { RangeId: not null }) return (await JoinAsync(demand, chunk, key, isLookAhead), null);

        RangePost post = ToPost(key, demand, isLookAhead);
        if (await anchors.ChooseAsync(post) is not { } anchor)
            return (new ChunkStatus(ChunkState.NoAnchor, ""), StreamWaitCause.Anchor);
        if (key.SourceAnchor is { } given && await anchors.IsCanonicalAsync(given) == false)
            return (Fail(key, $"The canonical chain has another block than {given}."), null);

        bool isStored = await opener.IsStoredAsync(new RangeTarget(key.Heights, anchor, LowerLink: null));
        ChunkStatus stored = new(ChunkState.Stored, "", anchor);
        if (chunk is not null && isStored) return (stored, null);
        if (chunk is not null) core.Chunks.Remove(chunk);   // pruned manually, or on a full disk

        if (!isStored && FindRefusal(demand) is { } overQuota) return (overQuota, null);

        await UpdateRetentionAsync();
        StreamWaitCause? wait = core.Chunks.CheckAdmission(key, caller, isLookAhead, Now);
        if (!isStored) return wait is { } cause ? Waiting(key, cause) : await OpenAsync(post, key, isLookAhead);

        // Blocks that may not be held can still be read.
        if (wait is null && core.Chunks.Find(key) is null) core.Chunks.Add(key, caller, rangeId: null, isLookAhead, Now);
        return (stored, null);
    }

    private async Task<(ChunkStatus Status, StreamWaitCause? Wait)> OpenAsync(RangePost post, ChunkKey key, bool isLookAhead)
    {
        ChainDecision decision = new();
        (RangeRequest? request, RangePostResult? refused) = await opener.PrepareAsync(post, decision);

        // Other streams may have opened this chunk, or taken the last free one.
        StreamWaitCause? wait = core.Chunks.Find(key) is null
            ? core.Chunks.CheckAdmission(key, post.Caller!, isLookAhead, Now)
            : StreamWaitCause.Fetching;
        if (wait is { } cause) return Waiting(key, cause);
        RangePostResult posted = refused ?? opener.Open(request!, decision);
        if (posted.RangeId is not null) core.Chunks.Add(key, post.Caller!, posted.RangeId, isLookAhead, Now);
        await commit(decision);
        if (posted.Refusal is not { } refusal) return (Fetching(key, stall: ""), null);
        if (CallerQuotaRules.IsRefusal(refusal)) return (new ChunkStatus(ChunkState.OverQuota, refusal), null);
        return (posted.IsTemporary ? new ChunkStatus(ChunkState.Waiting, refusal) : Fail(key, refusal), null);
    }

    /// <summary>Raises the priority of a look-ahead chunk once a stream needs it next, and applies the caller quota.</summary>
    private async Task<ChunkStatus> JoinAsync(ChunkDemand demand, Chunk chunk, ChunkKey key, bool isLookAhead)
    {
        if (core.State.Find(chunk.RangeId!) is not { } range) return Fetching(key, chunk.Stall);
        ChainDecision decision = new();
        if (RangeOwners.IsUnderQuota(range))
        {
            if (FindRefusal(demand) is { } overQuota) return overQuota;
            if (!demand.IsUnderQuota) RangeOwners.Exempt(range);   // its next poll delivers that
        }

        if (chunk.IsLookAhead && !isLookAhead)
        {
            chunk.IsLookAhead = false;
            core.SetPriority(range, 0, decision);
        }

        await commit(decision);
        return Fetching(key, chunk.Stall);
    }

    /// <summary>Returns the status of a chunk that would have to be fetched, if the caller quota forbids that.</summary>
    private ChunkStatus? FindRefusal(ChunkDemand demand) =>
        demand.IsUnderQuota && core.Quota.Refusal is { } refusal ? new ChunkStatus(ChunkState.OverQuota, refusal) : null;

    private Task UpdateRetentionAsync()
    {
        if (_retention is not var (read, at) || (read.IsCompleted && Now.Steady - at >= RetentionLifetime))
            _retention = (ReadRetentionAsync(), Now.Steady);
        return _retention.Value.Read;
    }

    /// <summary>Passes the lowest height that the retention policy keeps to the core.</summary>
    private async Task ReadRetentionAsync()
    {
        IBlockStore store = Store;
        if (stores.RetentionOf(chainId) is not { } policy || stores.SpecOf(chainId) is not { } spec)
        {
            core.Holds.OnRetention(keptFrom: 0, []);
            return;
        }

        IReadOnlyList<BlockRun> runs =
            await store.GetRunsAsync(new BlockRange(0, long.MaxValue), TrustRank.None, CancellationToken.None);

        // Finding the cut of a size limit is slow, so every old block counts as due while the limit is exceeded.
        ulong head = runs is [.., var highest] ? highest.Range.Last : spec.Genesis.Number;
        bool isTooLarge = policy.Unit == RetentionUnit.Bytes
            && await store.GetUsageAsync(CancellationToken.None) is var usage && usage.Bytes + usage.ReceiptBytes > policy.Amount;
        core.Holds.OnRetention(policy.FindEnd(spec, isTooLarge ? head : 0, spec.Genesis.Number, head, needed: null), runs);
    }

    private (ChunkStatus, StreamWaitCause?) Waiting(ChunkKey key, StreamWaitCause cause) =>
        (new ChunkStatus(ChunkState.Waiting, _waits.Describe(key, cause)), cause);

    /// <remarks>A source's anchor has a caller's rank, so one response neither reaches clients nor penalizes peers.</remarks>
    private static RangePost ToPost(ChunkKey key, ChunkDemand demand, bool isLookAhead)
    {
        string purpose = RangePurpose.ForChunk(key.Heights, key.SourceAnchor);
        int priority = isLookAhead ? LookAheadPriority : 0;
        return new RangePost(
            key.Heights.First, key.Heights.Last, key.SourceAnchor, TrustRank.Caller, null, priority, Purpose: purpose)
        {
            Caller = demand.Caller,
            IsAdministrator = !demand.IsUnderQuota,
            IsConfirmed = key.SourceAnchor is not null,
        };
    }

    /// <summary>An anchor of the chain may have been reorged out, so such a chunk is tried again with another.</summary>
    private static ChunkStatus Fail(ChunkKey key, string failure) =>
        new(key.SourceAnchor is null ? ChunkState.Waiting : ChunkState.Conflict, failure);

    private static ChunkStatus Fetching(ChunkKey key, string stall) =>
        new(ChunkState.Waiting, StreamWaitReporter.DescribeFetching(key.Heights, stall));
}
