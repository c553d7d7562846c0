using OpSync.Sync.Holds;

namespace OpSync.Sync.Chains;

/// <summary>Decides which chunks may start and which must end.</summary>
internal sealed class ChunkTable(ChainState state, StreamLeases streams, HoldList holds)
{
    /// <summary>Maximum number of chunks. Look-ahead may use half, so that it does not make other streams wait.</summary>
    private const int ChunksMax = 64;

    private const int CallerChunksMax = 16;

    /// <summary>Time for which a failure or a refusal is remembered. A waiting stream repeats its request sooner.</summary>
    private static readonly TimeSpan FailureLifetime = TimeSpan.FromSeconds(10);

    /// <summary>Interval for querying the store for a waiting stream, whose blocks another range may have stored.</summary>
    private static readonly TimeSpan LookupInterval = TimeSpan.FromSeconds(30);

    private TimeSpan? _refusedAt;

    /// <summary>The blocks that chunks store. Most chunks are too short to measure a rate of their own.</summary>
    public RecentRate Rate { get; } = new();

    /// <summary>Returns the chunk that has all blocks of a request, or null.</summary>
    public Chunk? Find(ChunkKey key) => state.Chunks.Find(c => c.Key.Serves(key));

    /// <summary>Returns what a stream still waits for; null if only the store can answer its request.</summary>
    public StreamWaitCause? FindKnownWait(StreamLease stream, ChainTime now)
    {
        if (stream.LookedUpAt is not { } at || now.Steady - at >= LookupInterval) return null;
        if (Find(stream.Chunks[0]) is { } chunk)
            return chunk is { RangeId: not null, IsLookAhead: false } ? StreamWaitCause.Fetching : null;
        bool wasRefused = stream.Wait is StreamWaitCause.Limit or StreamWaitCause.Pruning;
        return wasRefused ? CheckAdmission(stream.Chunks[0], stream.Caller, isLookAhead: false, now) : null;
    }

    /// <summary>Returns why a new chunk may not start yet, or null. After a refusal, idle chunks must end.</summary>
    public StreamWaitCause? CheckAdmission(ChunkKey key, string caller, bool isLookAhead, ChainTime now)
    {
        int divisor = isLookAhead ? 2 : 1;
        bool hasRoom = state.Chunks.Count < ChunksMax / divisor
            && state.Chunks.Count(c => c.Caller == caller) < CallerChunksMax / divisor;
        if (hasRoom && !holds.IsChunkOverLimit(key.Heights, now))
            return holds.IsAboutToBePruned(key.Heights.First, waited: TimeSpan.Zero, now) ? StreamWaitCause.Pruning : null;
        if (!isLookAhead) _refusedAt = now.Steady;
        return hasRoom ? StreamWaitCause.Pruning : StreamWaitCause.Limit;
    }

    /// <param name="rangeId">The range that fetches the chunk; null if its blocks are stored.</param>
    public void Add(ChunkKey key, string caller, string? rangeId, bool isLookAhead, ChainTime now)
    {
        state.Chunks.RemoveAll(c => rangeId is not null && c.RangeId == rangeId);
        state.Chunks.Add(new Chunk(key, caller) { RangeId = rangeId, IsLookAhead = isLookAhead, ProgressAt = now.Steady });
        if (rangeId is not null) holds.OnChunkOpened(key.Heights);
    }

    /// <summary>Adds the chunks whose ranges an earlier activation has opened.</summary>
    public void Restore(ChainTime now)
    {
        foreach (OpenRange range in state.Ranges.Where(static r => r.Kind == RangeKind.Chunk))
        {
            Anchor anchor = range.Target.Anchor;
            ChunkKey key = new(range.Heights, anchor.IsChainRank ? null : anchor.Block);
            state.Chunks.Add(new Chunk(key, range.Owners?[0].Name ?? "")
            {
                RangeId = range.Id,
                IsLookAhead = range.Priority < 0,
                ProgressAt = now.Steady,
                FoundAt = now.Steady,
            });
        }
    }

    public void Remove(Chunk chunk) => state.Chunks.Remove(chunk);

    /// <summary>Records the progress of a range. Other ranges than those of chunks are ignored.</summary>
    public void OnProgress(string rangeId, RangeProgress progress, ChainTime now)
    {
        if (state.Chunks.Find(c => c.RangeId == rangeId) is not { } chunk) return;
        CountStored(chunk, progress, now);
        chunk.Stall = progress.StallText;
    }

    /// <summary>Records the end of a chunk's range. If that has not completed, the next request opens another.</summary>
    public void OnClosed(string rangeId, RangeProgress last, ChainTime now)
    {
        if (state.Chunks.Find(c => c.RangeId == rangeId) is not { } chunk) return;
        CountStored(chunk, last, now);
        chunk.RangeId = null;
        chunk.Failure = last.HasConflict ? last.StallText : null;
        chunk.ProgressAt = now.Steady;
    }

    /// <summary>Ends the chunks that no stream needs, that have failed, or that are idle while others wait.</summary>
    public void EndExpired(ChainTime now, ChainDecision decision)
    {
        if (state.Chunks.Count == 0) return;
        bool isContended = holds.IsOverdue(HoldKind.CompletedRange, now) || holds.IsOverdue(HoldKind.Chunk, now)
            || IsWithin(_refusedAt, FailureLifetime);
        ILookup<ulong, ChunkKey> needed = streams.All.SelectMany(static s => s.Chunks).ToLookup(static c => c.Heights.Last);
        foreach (Chunk chunk in state.Chunks.FindAll(HasExpired))
        {
            if (chunk.RangeId is { } rangeId) decision.Commands.Add(new ChainCommand.Cancel(rangeId));
            Remove(chunk);
        }

        bool HasExpired(Chunk chunk) =>
            (!needed[chunk.Key.Heights.Last].Any(chunk.Key.Serves) && !IsWithin(chunk.FoundAt, StreamLeases.Duration))
            || (isContended && !IsWithin(chunk.ProgressAt, HoldRules.Of(HoldKind.Chunk).IdleMax))
            || (chunk.Failure is not null && !IsWithin(chunk.ProgressAt, FailureLifetime));

        bool IsWithin(TimeSpan? at, TimeSpan? duration) => now.Steady - at < duration;
    }

    private void CountStored(Chunk chunk, RangeProgress progress, ChainTime now)
    {
        if (progress.Stored <= chunk.Stored) return;
        Rate.Add(progress.Stored - chunk.Stored, now.Steady);
        chunk.Stored = progress.Stored;
        chunk.ProgressAt = now.Steady;
    }
}
