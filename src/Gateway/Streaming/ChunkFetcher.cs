using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Streaming;

/// <summary>Executes one stream's <see cref="ChunkPlan"/>: requests anchors and chunks, and keeps the stream's lease.</summary>
internal sealed class ChunkFetcher(ChainStreamQuery query, string streamId, IGrainFactory grains, TimeProvider time)
{
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(10);

    /// <summary>Time for a few polls of the trusted sources, before the same anchor is requested again.</summary>
    private static readonly TimeSpan AnchorRetryDelay = TimeSpan.FromSeconds(5);

    private (ulong Number, SourceAnchorResult Result, long At)? _latest;
    private bool _hasChunks;
    private bool _awaitsChunk;   // the last request has found the current chunk incomplete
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
        ChunkStatus status = await Chain.RequestChunks(
            new ChunkDemand(streamId, query.Caller, Plan.Chunks) { AnchorRanks = Plan.AnchorRanks, Heads = bounds.Heads });
        _awaitsChunk = status.State == ChunkState.Waiting;
        if (status.State != ChunkState.Conflict || !bounds.IsFollowed(wanted)) return Plan.Apply(status);

        // At these heights, the fleet's backfill replaces stored blocks of a dead branch.
        Plan.Clear();
        return AwaitBackfill(wanted, bounds);
    }

    /// <summary>Waits for the end of the current chunk's download, at most once per request and up to a timeout.</summary>
    /// <returns>True if it has ended. False may also be returned before the timeout.</returns>
    public async Task<bool> WaitForChunkAsync(TimeSpan timeout)
    {
        if (!_awaitsChunk || Plan.Current is not { } chunk) return false;
        _awaitsChunk = false;
        bool hasEnded = false;
        await TryCallAsync(async () => hasEnded = await Chain.WaitForChunk(chunk, timeout));
        return hasEnded;
    }

    public static StreamStep AwaitBackfill(ulong number, StreamBounds bounds) =>
        new StreamStep.Wait($"Block {number} is being backfilled. {bounds.BackfillStatus}".TrimEnd());

    /// <summary>Releases all chunks, once the stream can continue without them.</summary>
    public async Task ReleaseAsync()
    {
        Plan.Clear();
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
