using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Following;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Executes one stream's <see cref="ChunkPlan"/>: requests anchors and chunks, and keeps the stream's lease.</summary>
internal sealed class ChunkFetcher(
    ChainStreamQuery query, string streamId, ChainFollower follower, IGrainFactory grains, TimeProvider time)
{
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(10);

    /// <summary>Time for a few polls of the trusted sources, before the same anchor is requested again.</summary>
    private static readonly TimeSpan AnchorRetryDelay = TimeSpan.FromSeconds(5);

    private (ulong Number, SourceAnchorResult Result, long At)? _latest;
    private bool _hasChunks;
    private ChunkRequest[] _awaited = [];   // the chunks of the last request, if it has found the first one incomplete
    private Task<ChunkPoll>? _poll;   // the long poll since that request
    private volatile bool _isClosed;

    public ChunkPlan Plan { get; } = new(query);

    private IChainGrain Chain => grains.GetChain(query.ChainId);

    /// <summary>Requests the chunk of a missing height, and one more chunk of look-ahead.</summary>
    /// <returns>The step to take if the height still cannot be read.</returns>
    public async Task<StreamStep> FetchAsync(ulong wanted, ulong ceiling, StreamBounds bounds)
    {
        if (Plan.AwaitedAnchor is { } awaited) Plan.UpdateAnchor(await FindAnchorAsync(awaited));
        if (Plan.FindNext(wanted, ceiling, bounds) is { } heights)
        {
            SourceAnchorResult source = await FindAnchorAsync(heights.Last);
            if (!Plan.TryAdd(heights, source, bounds) && Plan.Current is null) return AwaitBackfill(wanted, bounds);
        }

        if (_isClosed) return StreamProblems.Stopping;   // a request after the release would renew the lease
        _hasChunks = true;
        ChunkStatus status = await RequestAsync(new ChunkDemand(streamId, query.Caller, Plan.Chunks)
        {
            AnchorRanks = Plan.AnchorRanks,
            Heads = bounds.Heads,
            IsUnderQuota = !query.IsAdministrator,
        });
        bool isLeftToBackfill = (status.State == ChunkState.Conflict && bounds.MayBeReplaced(wanted))
            || (status.State == ChunkState.OverQuota && bounds.IsFollowed(wanted));
        if (!isLeftToBackfill) return Plan.Apply(status);

        Plan.Clear();
        return AwaitBackfill(wanted, bounds);
    }

    /// <summary>Waits for the end of the current chunk's download, for about a second.</summary>
    /// <remarks>It polls once per request. A stream that waits for something else would spin on an ended chunk.</remarks>
    public Task<ChunkPoll> WaitForChunkAsync()
    {
        if (_poll is not null || _awaited is [] || Plan.Current is not { } chunk)
            return Task.FromResult(ChunkPoll.NotRunning);
        _poll = follower.Chunks.WaitAsync(chunk);
        return _poll;
    }

    public static StreamStep AwaitBackfill(ulong number, StreamBounds bounds) =>
        new StreamStep.Wait($"Block {number} is being backfilled. {bounds.BackfillStatus}".TrimEnd());

    /// <summary>Releases all chunks, once the stream can continue without them.</summary>
    public async Task ReleaseAsync()
    {
        Plan.Clear();
        _awaited = [];
        if (_hasChunks) _hasChunks = !await TryCallAsync(() => Chain.ReleaseChunks(streamId, isClosed: false));
    }

    /// <summary>Renews the stream's lease. Call it at the <see cref="RenewalInterval"/>, also while a step is running.</summary>
    public Task RenewAsync() => TryCallAsync(() => Chain.RenewStream(streamId));

    /// <summary>Ends the stream's lease.</summary>
    public Task CloseAsync()
    {
        _isClosed = true;
        return TryCallAsync(() => Chain.ReleaseChunks(streamId, isClosed: true));
    }

    /// <summary>The lease keeps a demand, so a stream sends its own only if it has changed, or if the wait is over.</summary>
    private async Task<ChunkStatus> RequestAsync(ChunkDemand demand)
    {
        bool hasEnded = _poll is { IsCompletedSuccessfully: true } poll && await poll == ChunkPoll.Ended;
        _poll = null;
        bool isRepeat = !hasEnded && demand.Chunks.SequenceEqual(_awaited);
        if (isRepeat && await follower.Chunks.RepeatAsync(demand) is { } waiting) return waiting;
        if (_isClosed) return new ChunkStatus(ChunkState.Waiting, StreamProblems.Stopping.Detail);
        ChunkStatus status = await Chain.RequestChunks(demand);
        _awaited = status.State == ChunkState.Waiting ? demand.Chunks : [];
        return status;
    }

    private async Task<SourceAnchorResult> FindAnchorAsync(ulong number)
    {
        if (number == query.Genesis.Number) return new SourceAnchorResult(query.Genesis, null);
        if (_latest is var (requested, response, at) && requested == number && time.GetElapsedTime(at) < AnchorRetryDelay)
            return response;
        SourceAnchorResult result = await grains.GetHeads(query.ChainId).FindAnchor(number);
        _latest = (number, result, time.GetTimestamp());
        return result;
    }

    /// <summary>A lease that is not renewed or released expires, so a failure does not end the stream.</summary>
    private static async Task<bool> TryCallAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return false;
        }
    }
}
