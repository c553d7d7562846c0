using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>The logs of new blocks, for one subscriber or filter. When the chain leaves blocks, their logs come once more, as
/// removed.</summary>
/// <remarks>
/// <code>
/// heads:  7   8    9    left 8 9          8'     gap 10 to 900    901
/// logs:   a   b,c  -    b,c removed       d      all of these     e
/// </code>
/// What was told is not kept but read again: of a busy chain it would be hundreds of megabytes for each subscriber. The oldest
/// come first, as geth tells them.
/// </remarks>
internal sealed class LogTail(GatewayChain chain, LogFilter filter, BlockLogs logs)
{
    /// <summary>Time for the clients of a chain to give the receipts of a new block.</summary>
    public static readonly TimeSpan ReceiptGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>What is said behind that.</summary>
    public const string UnavailableMessage = "no execution client gives the logs of new blocks";

    /// <summary>Bytes after which a part ends.</summary>
    private const long ChunkBytes = 1 << 20;

    /// <summary>Blocks of a gap whose receipts are read at once.</summary>
    private const int BatchSize = 32;

    /// <summary>Blocks of a gap whose headers are looked at for these.</summary>
    private const ulong ScanBlocksMax = 256;

    private static readonly byte[] s_removed = "true}"u8.ToArray();

    /// <summary>How a log ends that was not removed.</summary>
    private const int EndLength = 6;   // false}

    private readonly HashSet<Hash32> _skipped = [];   // blocks that were replaced before anybody gave their receipts
    private ulong _since = ulong.MaxValue;   // the lowest height that was told
    private BlockId? _last;   // all logs from there up to this block were told
    private ulong _at;   // how far an event is that is told in parts

    /// <summary>The logs above this block are the first ones to tell; null if nobody knows the block.</summary>
    public void BeginAbove(BlockId? block) => _last = block;

    /// <summary>What an event brings. One that is not whole goes on with the next call.</summary>
    public async Task<SubscriptionChunk> TakeAsync(LiveEvent published)
    {
        switch (published.Type)
        {
            case HeadFeed.Reorged:
                return await RemoveReorgedAsync(HeadEvent.ReadReorged(published));
            case HeadFeed.Gap:
                return await logs.ThrottleCatchUpAsync(() => SearchAsync(SkippedHeadsEvent.Read(published)));
            case HeadFeed.Lost:
                return SubscriptionChunk.Lost;
        }

        HeadEvent head = HeadEvent.Read(published);
        List<byte[]>? found = [];
        if (MayHave(head) && (found = await ReadAsync(head)) is null)
        {
            // Clients give no receipts of a block that was replaced meanwhile. As its logs were never told, none are missed.
            if (!await logs.IsGoneAsync(chain, head.Block)) return SubscriptionChunk.Unavailable;
            _skipped.Add(head.Block.Hash);
        }

        (_since, _last) = (Math.Min(_since, head.Block.Number), head.Block);
        return new SubscriptionChunk(found ?? []);
    }

    /// <summary>An event that stands for what this reader has missed: it was away, nobody gave receipts for longer than heads are
    /// remembered, or the chain left what was being read.</summary>
    /// <param name="cursor">The last event that it has heard.</param>
    /// <returns>No event while the blocks that the chain has now are not told yet; lost if nobody knows what it has
    /// missed.</returns>
    public async Task<(LiveEvent? Event, bool IsLost)> CatchUpAsync(LiveLog heads, long cursor)
    {
        _at = 0;
        if (_last is not { } last || await logs.FindReorgedAsync(chain, last) is not var (reorged, _)) return (null, true);
        if (reorged.Length > 0) return (new LiveEvent("", cursor, HeadFeed.Reorged, "", reorged), false);   // and then from there on

        // The gap ends at a head that is not the newest: that one may soon be replaced.
        LiveEvent[] published = [.. heads.After(0, heads.KeysMax).Where(static e => e.Type == HeadFeed.Head)];
        foreach (LiveEvent head in published.Skip(published.Length / 2))
        {
            BlockId end = HeadEvent.Read(head).Block;
            if (end.Number >= last.Number && !await logs.IsGoneAsync(chain, end))
                return (new LiveEvent("", head.Sequence, HeadFeed.Gap, "", new SkippedHeadsEvent(last.Number + 1, end).ToJson()), false);
        }

        return (null, false);
    }

    private bool MayHave(in HeadEvent head) => filter.Covers(head.Block.Number) && filter.MayMatch(head.LogsBloom);

    /// <summary>Tells the logs of blocks that the chain has left.</summary>
    private async Task<SubscriptionChunk> RemoveReorgedAsync(HeadEvent[] reorged)
    {
        List<byte[]> all = [];
        for (long bytes = 0; _at < (ulong)reorged.Length; _at++)
        {
            if (bytes >= ChunkBytes) return new SubscriptionChunk(all, IsComplete: false);
            HeadEvent head = reorged[_at];
            if (_skipped.Remove(head.Block.Hash) || !MayHave(head)) continue;
            List<byte[]>? found;
            try
            {
                found = await ReadAsync(head);
            }
            catch (Exception) when (all.Count > 0)
            {
                return new SubscriptionChunk(all, IsComplete: false);   // these are told, and the next call fails, or goes on
            }

            if (found is null)
            {
                if (head.Block.Number >= _since) return SubscriptionChunk.Lost;   // no client has a block that the chain has left
                continue;
            }

            foreach (byte[] log in found)
            {
                all.Add([.. log.AsSpan(0, log.Length - EndLength), .. s_removed]);
                bytes += log.Length;
            }
        }

        _at = 0;
        _last = reorged[0].Parent;
        return new SubscriptionChunk(all);
    }

    /// <summary>Tells the logs of many blocks, a part of them at a time.</summary>
    private async Task<SubscriptionChunk> SearchAsync(SkippedHeadsEvent gap)
    {
        ulong next = Math.Max(_at, gap.First);
        LogCandidateBlocks? candidates = next > gap.Last.Number ? null : await logs.FindCandidatesAsync(
            chain, new LogQuery(next, Math.Min(gap.Last.Number, next + ScanBlocksMax - 1), filter.Wanted));

        // What was told, what comes now and the end must be of one chain. Looked at last, so that nothing changes between.
        if (await logs.IsGoneAsync(chain, gap.Last) || (_last is { } before && await logs.IsGoneAsync(chain, before)))
            return SubscriptionChunk.Behind;
        if (candidates is null)
        {
            (_at, _since, _last) = (0, Math.Min(_since, gap.First), gap.Last);
            return new SubscriptionChunk([]);
        }

        if (candidates.IsMissing) return SubscriptionChunk.Lost;
        ReceiptsBlockRef[] some = [.. candidates.Blocks.Where(p => filter.Covers(p.Block.Number)).Take(BatchSize)];
        (Receipt[]?[] receipts, _) = await logs.ReadAsync(chain, some);
        List<byte[]> all = [];
        int read = 0;
        for (; read < some.Length && receipts[read] is { } list; read++)
        {
            if (await logs.FindAsync(chain, some[read].Block, list, filter) is not { } found) return SubscriptionChunk.Lost;
            all.AddRange(found);
        }

        if (read == 0 && some.Length > 0) return SubscriptionChunk.Unavailable;

        // Only now: where a read fails, all of them are read again.
        if (read > 0) (_since, _last) = (Math.Min(_since, gap.First), some[read - 1].Block);
        _at = read < some.Length || read == BatchSize ? some[read - 1].Block.Number + 1 : candidates.Next;
        return new SubscriptionChunk(all, IsComplete: false);
    }

    /// <summary>The logs of a block; null if nobody gives its receipts.</summary>
    private async Task<List<byte[]>?> ReadAsync(HeadEvent head) =>
        await logs.ReadAsync(chain, new ReceiptsBlockRef(head.Block, head.ReceiptsRoot)) is { } receipts
            ? await logs.FindAsync(chain, head.Block, receipts, filter) : null;
}
