using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Contracts.Fetching;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Live;

namespace OpSync.Gateway.Rpc.Logs;

/// <summary>
/// Produces the logs of new blocks for one subscription or filter. After a reorg, the logs of the old blocks are sent again,
/// marked as removed.
/// </summary>
/// <remarks>
/// <code>
/// heads:  7   8    9    left 8 9          8'     gap 10 to 900    901
/// logs:   a   b,c  -    b,c removed       d      all of these     e
/// </code>
/// Delivered logs are read again instead of retained, which on a busy chain would take hundreds of megabytes per subscriber. The
/// oldest are sent first, as in geth.
/// </remarks>
internal sealed class LogTail(GatewayChain chain, LogFilter filter, BlockLogs logs)
{
    /// <summary>Grace period for a chain's execution clients to serve the receipts of a new block.</summary>
    public static readonly TimeSpan ReceiptGracePeriod = TimeSpan.FromMinutes(1);

    /// <summary>The error message after the grace period.</summary>
    public const string UnavailableMessage = "no execution client or RPC endpoint serves the receipts of new blocks";

    /// <summary>Target size of a chunk in bytes.</summary>
    private const long ChunkBytes = 1 << 20;

    /// <summary>Number of blocks in a gap whose receipts are read together.</summary>
    private const int BatchSize = 32;

    /// <summary>Number of headers in a gap that are scanned per step.</summary>
    private const ulong ScanBlocksMax = 256;

    private static readonly byte[] Removed = "true}"u8.ToArray();

    /// <summary>Length of the JSON suffix of a log that is not removed.</summary>
    private const int EndLength = 6;   // false}

    private readonly HashSet<Hash32> _skipped = [];   // blocks reorged out before their receipts were available
    private ulong _since = ulong.MaxValue;   // the lowest height delivered
    private BlockId? _last;   // all logs from that height up to this block were delivered
    private ulong _at;   // progress within an event that is delivered in chunks

    /// <summary>Starts delivery above the given block, which is null if unknown.</summary>
    public void BeginAbove(BlockId? block) => _last = block;

    /// <summary>Returns the logs for an event. If the chunk is incomplete, the next call continues the event.</summary>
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
            // Clients do not serve receipts of a reorged-out block. Its logs were never delivered, so it can be skipped.
            if (!await logs.IsGoneAsync(chain, head.Block)) return SubscriptionChunk.Unavailable;
            _skipped.Add(head.Block.Hash);
        }

        _since = Math.Min(_since, head.Block.Number);
        _last = head.Block;
        return new SubscriptionChunk(found ?? []);
    }

    /// <summary>
    /// Synthesizes an event for what this reader missed because it lagged, receipts were unavailable for longer than heads are
    /// retained, or the blocks being read were reorged out.
    /// </summary>
    /// <param name="cursor">Sequence number of the last event received.</param>
    /// <returns>No event until the new canonical blocks are published; lost if the missed blocks cannot be determined.</returns>
    public async Task<(LiveEvent? Event, bool IsLost)> CatchUpAsync(LiveLog heads, long cursor)
    {
        _at = 0;
        if (_last is not { } last) return (null, true);
        if (await logs.IsGoneAsync(chain, last))
        {
            // The gap follows in a later call.
            RemovedHeads removed = await logs.FindRemovedAsync(chain, last);
            if (removed.Kept is null) return (null, removed.IsLost);
            return (new LiveEvent("", cursor, HeadFeed.Reorged, "", removed.Headers), false);
        }

        // End the gap below the latest head, which is more likely to be reorged.
        LiveEvent[] published = [.. heads.After(0, heads.KeysMax).Where(static e => e.Type == HeadFeed.Head)];
        foreach (LiveEvent head in published.Skip(published.Length / 2))
        {
            BlockId end = HeadEvent.Read(head).Block;
            if (end.Number >= last.Number && !await logs.IsGoneAsync(chain, end))
            {
                return (
                    new LiveEvent("", head.Sequence, HeadFeed.Gap, "", new SkippedHeadsEvent(last.Number + 1, end).ToJson()),
                    false);
            }
        }

        return (null, false);
    }

    private bool MayHave(in HeadEvent head) => filter.Covers(head.Block.Number) && filter.MayMatch(head.LogsBloom);

    /// <summary>Returns the logs of reorged-out blocks, marked as removed.</summary>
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
                return new SubscriptionChunk(all, IsComplete: false);   // deliver these; the next call fails or continues
            }

            if (found is null)
            {
                if (head.Block.Number >= _since) return SubscriptionChunk.Lost;   // clients do not serve reorged-out blocks
                continue;
            }

            foreach (byte[] log in found)
            {
                all.Add([.. log.AsSpan(0, log.Length - EndLength), .. Removed]);
                bytes += log.Length;
            }
        }

        _at = 0;
        _last = reorged[0].Parent;
        return new SubscriptionChunk(all);
    }

    /// <summary>Returns the next chunk of logs in a gap.</summary>
    private async Task<SubscriptionChunk> SearchAsync(SkippedHeadsEvent gap)
    {
        ulong next = Math.Max(_at, gap.First);
        LogCandidateBlocks? candidates = next > gap.Last.Number ? null : await logs.FindCandidatesAsync(
            chain, new LogQuery(next, Math.Min(gap.Last.Number, next + ScanBlocksMax - 1), filter.Wanted));

        // Delivered blocks, this chunk and the gap's end must be on one branch. Check last, so that a reorg in between is
        // detected.
        if (await logs.IsGoneAsync(chain, gap.Last) || (_last is { } before && await logs.IsGoneAsync(chain, before)))
            return SubscriptionChunk.Behind;
        if (candidates is null)
        {
            _at = 0;
            _since = Math.Min(_since, gap.First);
            _last = gap.Last;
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

        // Advance only after all reads succeed, so that a failure retries the whole chunk.
        if (read > 0)
        {
            _since = Math.Min(_since, gap.First);
            _last = some[read - 1].Block;
        }

        _at = read < some.Length || read == BatchSize ? some[read - 1].Block.Number + 1 : candidates.Next;
        return new SubscriptionChunk(all, IsComplete: false);
    }

    /// <summary>Returns a block's matching logs, or null if its receipts are unavailable.</summary>
    private async Task<List<byte[]>?> ReadAsync(HeadEvent head) =>
        await logs.ReadAsync(chain, new ReceiptsBlockRef(head.Block, head.ReceiptsRoot)) is { } receipts
            ? await logs.FindAsync(chain, head.Block, receipts, filter) : null;
}
