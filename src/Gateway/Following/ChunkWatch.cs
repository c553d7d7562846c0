using OpSync.Contracts;
using OpSync.Contracts.Ranges;

namespace OpSync.Gateway.Following;

/// <summary>Polls the chain's grain once for all of a gateway's streams that wait for the same chunks. Thread-safe.</summary>
/// <param name="keep">Completes when a status may no longer be shared.</param>
internal sealed class ChunkWatch(ulong chainId, IGrainFactory grains, TimeProvider time, Func<Task> keep)
{
    private static readonly TimeSpan PollDuration = TimeSpan.FromSeconds(1);

    private readonly SharedCalls<ChunkRequest, ChunkPoll> _polls =
        new(result => result == ChunkPoll.NotRunning ? keep() : Task.CompletedTask);

    // The limits of chunks apply per caller, so the status of a chunk that has not started depends on the caller.
    private readonly SharedCalls<(string Caller, ChunkRequest First, ChunkRequest Last), ChunkStatus> _repeats =
        new(status => status.State == ChunkState.Waiting ? keep() : Task.CompletedTask);

    /// <summary>Waits for the end of a chunk's download, for about a second.</summary>
    public Task<ChunkPoll> WaitAsync(ChunkRequest chunk) => _polls.JoinAsync(chunk, () => PollAsync(chunk));

    /// <summary>Repeats a demand that had to wait, unless another stream has just done so.</summary>
    /// <returns>The status if the first chunk is still awaited. If null, the stream must send its own demand.</returns>
    public async Task<ChunkStatus?> RepeatAsync(ChunkDemand demand)
    {
        ChunkStatus status = await _repeats.JoinAsync(
            (demand.Caller, demand.Chunks[0], demand.Chunks[^1]), () => grains.GetChain(chainId).RequestChunks(demand));
        return status.State == ChunkState.Waiting ? status : null;
    }

    private async Task<ChunkPoll> PollAsync(ChunkRequest chunk)
    {
        try
        {
            long started = time.GetTimestamp();
            if (await grains.GetChain(chainId).WaitForChunk(chunk, PollDuration)) return ChunkPoll.Ended;
            return time.GetElapsedTime(started) >= PollDuration / 2 ? ChunkPoll.TimedOut : ChunkPoll.NotRunning;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return ChunkPoll.NotRunning;   // the next request reports a lasting failure
        }
    }
}

/// <summary>The result of waiting for a chunk.</summary>
internal enum ChunkPoll
{
    /// <summary>Its download has ended without a failure.</summary>
    Ended,

    /// <summary>Its download continues, so the next poll may follow immediately.</summary>
    TimedOut,

    /// <summary>The poll returned early, because the chunk has not started or has failed, or the call has failed.</summary>
    NotRunning,
}
