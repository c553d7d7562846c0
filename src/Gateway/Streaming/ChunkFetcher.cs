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
    private bool _hasLeases;   // the chain grain has reported that it supports them
    private bool _hasChunks;
    private bool _awaitsChunk;   // the last request has found the current chunk incomplete
    private volatile bool _isClosed;

    public ChunkPlan Plan { get; } = new(query);

    private IStreamLeaseGrain Leases => grains.GetStreamLeases(query.ChainId);

    /// <summary>Requests the chunk of a missing height, and one more chunk of look-ahead.</summary>
    /// <returns>The step to take if the height still cannot be read.</returns>
    public async Task<StreamStep> FetchAsync(ulong wanted, ulong ceiling, StreamBounds bounds)
    {
        if (Plan.AwaitedAnchor is { } awaited)
        {
            SourceAnchorResult source = await FindAnchorAsync(awaited);
            if (!source.IsChecked) return StreamProblems.PreviousSilo;
            Plan.UpdateAnchor(source);
        }

        if (Plan.FindNext(wanted, ceiling, bounds) is { } heights)
        {
            SourceAnchorResult source = await FindAnchorAsync(heights.Last);
            if (!source.IsChecked) return StreamProblems.PreviousSilo;
            if (!Plan.TryAdd(heights, source, bounds) && Plan.Current is null) return AwaitBackfill(wanted, bounds);
        }

        try
        {
            if (!await HasLeasesAsync()) return StreamProblems.PreviousSilo;
            if (_isClosed) return StreamProblems.Stopping;   // a request after the release would renew the lease
            _hasChunks = true;
            ChunkStatus status = await Leases.RequestChunks(
                new ChunkDemand(streamId, query.Caller, Plan.Chunks) { AnchorRanks = Plan.AnchorRanks, Heads = bounds.Heads });
            _awaitsChunk = status.State == ChunkState.Waiting;
            if (status.State != ChunkState.Conflict || !bounds.IsFollowed(wanted)) return Plan.Apply(status);

            // At these heights, the fleet's backfill replaces stored blocks of a dead branch.
            Plan.Clear();
            return AwaitBackfill(wanted, bounds);
        }
        catch (Exception e) when (IsPreviousSilo(e))
        {
            return StreamProblems.PreviousSilo;
        }
    }

    /// <summary>Waits for the end of the current chunk's download, at most once per request and up to a timeout.</summary>
    /// <returns>True if it has ended. False may also be returned before the timeout.</returns>
    public async Task<bool> WaitForChunkAsync(TimeSpan timeout)
    {
        if (!_awaitsChunk || Plan.Current is not { } chunk) return false;
        _awaitsChunk = false;
        bool hasEnded = false;
        await TryCallAsync(async () => hasEnded = await Leases.WaitForChunk(chunk, timeout));
        return hasEnded;
    }

    public static StreamStep AwaitBackfill(ulong number, StreamBounds bounds) =>
        new StreamStep.Wait($"Block {number} is being backfilled. {bounds.BackfillStatus}".TrimEnd());

    /// <summary>Releases all chunks, once the stream can continue without them.</summary>
    public async Task ReleaseAsync()
    {
        Plan.Clear();
        if (_hasChunks) _hasChunks = !await TryCallAsync(() => Leases.ReleaseChunks(streamId, isClosed: false));
    }

    /// <summary>Renews the stream's lease. Call it at the <see cref="RenewalInterval"/>, also while a step is running.</summary>
    public Task RenewAsync() => TryCallAsync(() => Leases.RenewStream(streamId));

    /// <summary>Ends the stream's lease.</summary>
    public Task CloseAsync()
    {
        _isClosed = true;
        return TryCallAsync(() => Leases.ReleaseChunks(streamId, isClosed: true));
    }

    private async Task<SourceAnchorResult> FindAnchorAsync(ulong number)
    {
        if (number == query.Genesis.Number) return new SourceAnchorResult(query.Genesis, null) { IsChecked = true };
        if (_latest is var (requested, response, at) && requested == number && time.GetElapsedTime(at) < AnchorRetryDelay)
            return response;
        SourceAnchorResult result = await grains.GetSourceAnchors(query.ChainId).FindAnchor(number);
        _latest = (number, result, time.GetTimestamp());
        return result;
    }

    private async Task<bool> HasLeasesAsync() =>
        _hasLeases = _hasLeases || (await grains.GetChain(query.ChainId).GetReport()).OpenStreams is not null;

    /// <summary>A lease that is not renewed or released expires, so a failure does not end the stream.</summary>
    private async Task<bool> TryCallAsync(Func<Task> call)
    {
        try
        {
            if (await HasLeasesAsync()) await call();
            return true;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e) || IsPreviousSilo(e))
        {
            return false;
        }
    }

    private static bool IsPreviousSilo(Exception e) =>
        e.GetBaseException() is TypeLoadException || TransientErrors.IsVersionMismatch(e);
}
